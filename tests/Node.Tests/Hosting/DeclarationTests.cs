using System.Net;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class DeclarationTests
{
    private static readonly AkkaKvDeclarationOptions CheckOnly = new() { CheckOnly = true, Timeout = Eventually.Limit };

    private static AkkaKvDeclarations Shop =>
        new AkkaKvDeclarations().Strong("counter/").Feed("product/", TimeSpan.FromHours(1)).Index("by-user", "session/", "$.user");

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Many_instances_should_declare_once_while_a_node_is_down()
    {
        await using var cluster = await TestCluster.StartAsync();
        await using var first = Connect(cluster[0]);
        await first.SendAsync(new Put("session/1", """{"user":"ann"}"""));
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/plan:rule?prefix=staged/&policy=strong", "")).Status);
        await cluster[2].StopAsync();
        await Eventually.HoldsAsync(async () => await TestCluster.UpAsync(cluster[0]) == 2, "n3 is down");
        var epoch = RingOf(cluster[0]).Epoch;
        IAkkaKvClient[] clients = [first, new NodeClient(cluster[0].Running.Parts), new NodeClient(cluster[1].Running.Parts)];

        await Task.WhenAll(Enumerable.Range(0, 30).Select(each => clients[each % 3].DeclareAsync(Shop, new() { WaitUntilReady = false })));

        Assert.Equal(epoch + 1, RingOf(cluster[0]).Epoch);
        await first.DeclareAsync(new AkkaKvDeclarations().Index("by-user", "session/", "$.user"), CheckOnly);
        Assert.Single(Assert.IsType<KeyPage>(await first.SendAsync(new QueryIndex("by-user") { EqualTo = "ann" })).Rows);
        var pending = await Assert.ThrowsAsync<AkkaKvDeclarationException>(
            () => clients[1].DeclareAsync(Shop, new() { Timeout = TimeSpan.Zero }));
        Assert.Contains("waiting for n3", pending.Message, StringComparison.Ordinal);
        Assert.Empty(pending.Commands);

        await cluster[2].StartAndServeAsync();
        await first.DeclareAsync(Shop, CheckOnly);
        await first.AddAsync("counter/a", 1);
        Assert.Equal(ConflictPolicy.Siblings, new ConflictPolicies(RingOf(cluster[0])).Of("staged/a"u8));
        Assert.Single(cluster[0].Running.Parts.RingChanges.Staged.All);
    }

    [Fact]
    public async Task Only_an_administrator_should_declare()
    {
        await using var cluster = new TestCluster(1, OneNode.Hocon + "akkakv.http.admin-token = 0123456789abcdef0123456789abcdef");
        await cluster[0].StartAndServeAsync();
        var wanted = new AkkaKvDeclarations().LastWriteWins("app/");
        await using (var anonymous = Connect(cluster[0]))
            await Assert.ThrowsAsync<AkkaKvDeclarationException>(() => anonymous.DeclareAsync(wanted));
        var body = ProtocolCodec.Encode(new Declare(wanted.All, IsCheckOnly: false));
        var batch = BatchFormat.Encode([new LaneItem(1, MessageKind.Declare, default, body)]);
        using var http = new HttpClient();
        using var content = new ReadOnlyMemoryContent(batch) { Headers = { ContentType = new(BatchFormat.ContentType) } };
        using var response = await http.PostAsync(new Uri(cluster.Http.Address, "/kv:batch"), content);
        var item = Assert.Single(BatchFormat.Decode(await response.Content.ReadAsByteArrayAsync()));
        Assert.Single(Assert.IsType<Declared>(ProtocolCodec.Decode(item.Kind, item.Body)).Unmet);
        await cluster[0].UseAsync(TestUsers.Policy(AccessMode.Enforced, annsRight: AccessRight.Admin));
        await using var ann = Connect(cluster[0], "ann");
        await using var root = Connect(cluster[0], "root");

        var missing = await Assert.ThrowsAsync<AkkaKvDeclarationException>(() => ann.DeclareAsync(wanted));
        await Assert.ThrowsAsync<AkkaKvDeclarationException>(() => root.DeclareAsync(wanted, CheckOnly));
        Assert.Equal(DefaultRules.All.Length, RingOf(cluster[0]).ConflictRules.Length);
        await root.DeclareAsync(wanted);

        Assert.Equal(["akkakv cluster rule app/ last-write-wins", "akkakv cluster commit"], missing.Commands);
        await ann.DeclareAsync(wanted);
    }

    [Fact]
    public async Task Settings_should_apply_to_a_new_cluster_and_after_a_restart()
    {
        const string Key = "akkakv.cluster.declarations";
        await using var cluster = await OneNode.StartAsync(
            $"""{Key} = ["rule counter/ strong", "feed product/ 1h", "index by-user session/ $.user"]""");
        await new NodeClient(cluster[0].Running.Parts).DeclareAsync(Shop, CheckOnly);
        Assert.Equal(1, RingOf(cluster[0]).Epoch);
        var index = (await TestCluster.StatusAsync(cluster[0])).GetProperty("indexes")[0];
        Assert.Equal(("$.user", true), (index.GetProperty("path").GetString(), index.GetProperty("isReady").GetBoolean()));

        await cluster[0].StopAsync();
        cluster[0].Hocon += $"""{'\n'}{Key} = ["index by-user session/ $.other", "index by-day order/ $.day"]""";
        await cluster[0].StartAndServeAsync();

        await Eventually.HoldsAsync(() => RingOf(cluster[0]).Indexes.Length == 2, "the new index is declared");
        Assert.True(DeclarationPlan.Of(Shop.All, RingOf(cluster[0])).IsSatisfied);
        var findings = (await TestCluster.StatusAsync(cluster[0])).GetProperty("allFindings").EnumerateArray();
        Assert.Single(findings, finding => finding.GetProperty("kind").GetString() == "declaration-differs");
    }

    private static RingDocument RingOf(TestNode node) => node.Running.Parts.Context.Ring!.Document;

    private static IAkkaKvClient Connect(TestNode node, string? user = null) => AkkaKvCluster.Connect(new AkkaKvOptions
    {
        Endpoints = [node.Http.Address.ToString()],
        Timeout = Eventually.Limit,
        User = user,
        Password = user is null ? null : TestUsers.Password,
    });
}
