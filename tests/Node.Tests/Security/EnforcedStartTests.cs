using System.Net;
using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.TestPolicy;

namespace AkkaKv.Node.Tests;

/// <summary>Nodes that other machines can reach. A proxy's host name exposes them, so the tests need no network address.</summary>
[Trait("Category", "Slow")]
public sealed class EnforcedStartTests
{
    private const string Exposed = "\nakkakv.http.hosts = [kv.example]\n";
    private const string Open = "\nakkakv.security.allow-anonymous = on\n";

    [Fact]
    public async Task One_exposed_founder_should_close_the_cluster_until_its_token_adds_an_administrator()
    {
        await using var cluster = new TestCluster(3, "akkakv { redis.port = 0, request.timeout = 30s }");
        cluster[2].Hocon += Exposed;
        await Task.WhenAll(cluster.Nodes.Select(node => node.StartAndServeAsync()));

        foreach (var node in cluster.Nodes)
        {
            Assert.Equal(1, node.Running.Parts.Context.Ring!.Epoch);
            Assert.Equal(HttpStatusCode.Unauthorized, (await node.Http.PutAsync("/kv/key", "value")).Status);
            Assert.Equal(HttpStatusCode.Unauthorized, (await node.Http.PostAsync("/cluster/access:mode?mode=off", "")).Status);
            using var redis = await node.ConnectRedisAsync();
            Assert.StartsWith("Error NOAUTH", await redis.TextAsync("GET", "key"), StringComparison.Ordinal);
            using var lane = await RawLane.OpenAsync(node, RawLane.Hello());
            Assert.IsType<Unauthorized>(await lane.AskAsync(new Get("key")));
        }

        var token = TokenOf(cluster[2]);
        Assert.Equal(HttpStatusCode.Unauthorized, (await cluster[1].Http.GetAsync("/cluster/users", token)).Status);
        await InitAsync(cluster[2], token);
        await Eventually.HoldsAsync(() => !cluster.Nodes.Any(node => File.Exists(TokenFileOf(node))), "the token files are deleted");
        Assert.Equal(HttpStatusCode.Unauthorized, (await cluster[2].Http.GetAsync("/cluster/users", token)).Status);
        Assert.Equal(HttpStatusCode.Conflict, (await cluster.Http.PostAsync("/cluster/users:remove?name=root", "", Basic("root"))).Status);

        foreach (var mode in new[] { "off", "permissive" })
        {
            var opened = await cluster[2].Http.PostAsync($"/cluster/access:mode?mode={mode}", "", Basic("root"));
            Assert.Equal(HttpStatusCode.Conflict, opened.Status);
            Assert.Contains("can reach them: n3. ", opened.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Open_cluster_should_need_the_setting_until_it_enforces_access_control()
    {
        await using var cluster = await OneNode.StartAsync();
        var node = cluster[0];
        var loopback = node.Hocon;
        await node.Http.PutAsync("/kv/key", "value");
        Assert.False(File.Exists(TokenFileOf(node)));
        await node.StopAsync();

        node.Hocon = loopback + Exposed;
        var refusal = await Assert.ThrowsAsync<NodeStartException>(node.StartAsync);
        Assert.Contains("akkakv.security.allow-anonymous = on", refusal.Message, StringComparison.Ordinal);

        await RestartAsync(loopback + Exposed + Open);
        var token = TokenOf(node);
        Assert.Equal(HttpStatusCode.OK, (await node.Http.GetAsync("/kv/key", ("Host", "KV.example"), ("X-Forwarded-For", "192.0.2.7"))).Status);
        Assert.Equal(HttpStatusCode.NoContent, (await node.Http.PutAsync("/kv/page", "1", ("Origin", "https://kv.example"))).Status);
        // A proxy that adds no header looks exactly like this caller.
        var local = await node.Http.GetAsync("/cluster/status");
        Assert.Equal(HttpStatusCode.Unauthorized, local.Status);
        Assert.Contains("the file admin-token", local.Message, StringComparison.Ordinal);
        using (var lane = await RawLane.OpenAsync(node, RawLane.Hello()))
        {
            var declared = Assert.IsType<Declared>(await lane.AskAsync(new Declare([new RuleDeclaration("seat/", ConflictPolicy.Strong)], IsCheckOnly: false)));
            Assert.Contains("does not have the admin right", Assert.Single(declared.Unmet).Reason, StringComparison.Ordinal);
        }

        await RestartAsync(node.Hocon);
        await InitAsync(node, token);
        await RestartAsync(loopback + Exposed);
        Assert.False(File.Exists(TokenFileOf(node)));
        Assert.Equal(HttpStatusCode.Unauthorized, (await node.Http.GetAsync("/kv/key")).Status);
        Assert.Equal(HttpStatusCode.OK, (await node.Http.GetAsync("/kv/key", Basic("root"))).Status);

        async Task RestartAsync(string hocon)
        {
            await node.StopAsync();
            node.Hocon = hocon;
            await node.StartAndServeAsync();
        }
    }

    [Fact]
    public async Task Exposed_node_should_serve_nothing_without_a_ring_and_stop_when_it_receives_an_open_one()
    {
        await using var cluster = new TestCluster(1, Exposed);
        await cluster[0].StartAsync();
        var node = cluster[0].Running;
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await cluster.Http.GetAsync("/kv/key")).Status);
        Assert.Equal(HttpStatusCode.Unauthorized, (await cluster.Http.GetAsync("/cluster/config")).Status);
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.GetAsync("/cluster/config", TokenOf(cluster[0]))).Status);

        var open = Rings.Of(node.Parts.Context.Self, new ReplicaId(2), new ReplicaId(3));
        node.ActorSystem.ActorSelection(RingKeeperActor.Path).Tell(new RingDecided(RingCodec.Encode(open)), Akka.Actor.ActorRefs.NoSender);

        var refusal = await Assert.ThrowsAsync<NodeStartException>(() => Eventually.CompletesAsync(node.WhenStopped, "the node stops"));
        Assert.Contains("does not enforce access control", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Setting_should_close_a_loopback_cluster_and_a_configured_token_should_replace_the_file()
    {
        const string Token = "0123456789abcdef";
        await using var cluster = new TestCluster(1, $"{OneNode.Hocon}akkakv {{ cluster.start-enforced = on, http.admin-token = {Token} }}");
        await cluster[0].StartAndServeAsync();

        Assert.Equal(HttpStatusCode.Unauthorized, (await cluster.Http.PutAsync("/kv/key", "value")).Status);
        Assert.False(File.Exists(TokenFileOf(cluster[0])));
        await InitAsync(cluster[0], ("Authorization", $"Bearer {Token}"));
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("http.hosts = [localhost, shop.localhost], redis.port = 6379", false)]
    [InlineData("http.host = \"0.0.0.0\"", true)]
    [InlineData("redis { port = 6379, host = \"192.0.2.1\" }", true)]
    [InlineData("remote { host = \"192.0.2.1\", firewalled = on }", true)]
    [InlineData("remote { public-host = kv.example, firewalled = on }", true)]
    [InlineData("http.trusted-proxies = [\"127.0.0.1\"]", true)]
    [InlineData("http.host = \"0.0.0.0\", security.allow-anonymous = on", false)]
    public void Node_should_require_logins_if_other_machines_can_reach_any_listener(string hocon, bool requiresLogin) => Assert.Equal(
        requiresLogin, NodeSettings.FromHocon($"akkakv {{ node.name = n1, security.allow-plaintext = on\n{hocon} }}").Security.RequiresLogin);

    private static string TokenFileOf(TestNode node) => Path.Combine(node.DataDirectory, "admin-token");

    private static (string, string) TokenOf(TestNode node) => ("Authorization", $"Bearer {File.ReadAllText(TokenFileOf(node)).Trim()}");

    /// <summary>A node rejects the request until it has heard from every member.</summary>
    private static Task InitAsync(TestNode node, (string, string) token) => Eventually.HoldsAsync(
        async () => (await node.Http.PostAsync("/cluster/users:init?name=root", $$"""{"password":"{{PasswordOf("root")}}"}""", token)).Status
            == HttpStatusCode.OK,
        "the token adds the administrator");
}
