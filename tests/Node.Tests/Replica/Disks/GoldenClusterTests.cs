using System.Net;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using AkkaKv.Hosting;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node.Tests;

/// <summary>Starts the stopped clusters that the releases left in <c>testdata</c>.</summary>
/// <remarks>
/// Each has three nodes and two replicas. After n3 was killed, the others stored hints for it and committed a higher weight for it. They
/// were then stopped, with the moves pending.
/// </remarks>
[Trait("Category", "Slow")]
public sealed class GoldenClusterTests : IAsyncLifetime, IDisposable
{
    private const string FirstRelease = "72dfee1";
    private const string Version040 = "5b5f64d9";
    private const string Settings = "akkakv { request.timeout = 60s, disks.confirm-within = 200ms }";

    /// <summary>The ports in the recorded rings.</summary>
    private static readonly int[] Ports = [25101, 25102, 25103];

    private readonly TempDirectory _directory = new();
    private readonly TestNode[] _nodes;

    public GoldenClusterTests() =>
        _nodes = [.. Ports.Select((port, index) => new TestNode($"n{index + 1}", _directory[$"n{index + 1}"], port, Ports, Settings))];

    private TestNode First => _nodes[0];

    private TestNode Second => _nodes[1];

    private TestNode Killed => _nodes[2];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_nodes.Select(node => node.StopAsync()));

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(FirstRelease)]
    [InlineData("3e6d0d7")]
    [InlineData("4e8907b")]
    [InlineData("e99ae6e8")]
    [InlineData("5ec2adf9")]
    [InlineData(Version040)]
    [InlineData("c5c9e561")]
    public async Task Cluster_should_finish_its_work_and_serve_every_key(string commit)
    {
        await ExtractAndStartAsync(commit, First, Second);
        Assert.True(RingOf(First).IsMoving, "The recorded ring has a pending move.");
        var killed = RingOf(First).Members.Single(member => member.Name == Killed.Name).ReplicaId;
        Assert.Contains([First, Second], node => node.Running.Parts.Disk.Hints.HoldsFor(killed));

        await Killed.StartAsync();

        await FinishWorkAsync();
        Assert.All(_nodes, node => Assert.Equal(ClusterVersions.Minimum, RingOf(node).Document.Version));
        await CheckKeysAsync(Killed);
        await Eventually.HoldsAsync(
            async () => (await First.Http.PostAsync("/cluster/finalize", "")).Status == HttpStatusCode.OK, "the upgrade is finalized");
        await CheckKeysAsync(First);
        if (commit == FirstRelease) await CheckEventWithAMessageAsync(First);
    }

    [Fact]
    public async Task Cluster_should_wait_for_a_missing_member_until_an_operator_leaves_it_out()
    {
        await ExtractAndStartAsync(Version040, First, Second);
        await UntilWaitingAsync(First, "version 0.5.0: n3 is unreachable, so its version is unknown. Start");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await First.Http.GetAsync("/kv/user/1?r=1")).Status);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await First.Http.PostAsync("/cluster/plan:remove?node=n3", "")).Status);
        Assert.Equal("Held for an upgrade", ClusterStatus.Parse((await First.Http.GetAsync("/cluster/status")).Body).Health?.Headline);
        Assert.Contains("add --without NAME", (await First.Http.PostAsync("/cluster/finalize", "")).Message, StringComparison.Ordinal);

        Assert.Equal(HttpStatusCode.OK, (await First.Http.PostAsync("/cluster/finalize?without=n3", "")).Status);

        await Task.WhenAll(First.ServesAsync(), Second.ServesAsync());
        Assert.Contains("Only a held cluster", (await First.Http.PostAsync("/cluster/finalize?without=n3", "")).Message, StringComparison.Ordinal);
        await Killed.StartAsync();
        await FinishWorkAsync();
        await CheckKeysAsync(Killed);
    }

    [Fact]
    public async Task Survivor_of_a_lost_majority_should_serve_after_a_recovery()
    {
        await ExtractAndStartAsync(Version040, First);
        var refused = await First.Http.PostAsync("/cluster/finalize?without=n2&without=n3", "");
        Assert.Contains("akkakv cluster recover", refused.Message, StringComparison.Ordinal);

        Assert.Equal(HttpStatusCode.OK, (await First.Http.PostAsync("/cluster/recover?lost=n2,n3", "")).Status);

        await First.ServesAsync();
        Assert.Equal("name-99", (await First.Http.GetAsync("/kv/user/99?r=1")).Json.GetProperty("value").GetString());
    }

    /// <summary>A majority has accepted a ring, so it may have been decided. It is either the finalization or an earlier change.</summary>
    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public async Task Vote_that_a_crash_has_interrupted_should_be_completed_first(bool isFinalization, int epochs)
    {
        GoldenArchive.Extract($"cluster-{Version040}", _directory.Path);
        var stored = DataDirectory.PeekRing(LocalFileSystem.Instance, First.DataDirectory)!;
        var accepted = stored with { Epoch = stored.Epoch + 1, SuspendsReplacement = true };
        if (isFinalization) accepted = accepted.WithVersion(ClusterVersions.Minimum);
        foreach (var node in (TestNode[])[First, Second])
        {
            using var directory = DataDirectory.Open(LocalFileSystem.Instance, node.DataDirectory, node.Name);
            var ballot = new Ballot(Round: 5, stored.Members[0].ReplicaId.Value);
            directory.WriteVote(new RingAcceptor(directory.ReplicaId, ballot, ballot, RingCodec.Encode(accepted)), accepted.Epoch);
        }

        await Task.WhenAll(_nodes.Select(node => node.StartAsync()));

        await FinishWorkAsync();
        Assert.All(_nodes, node => Assert.True(RingOf(node) is { Document.SuspendsReplacement: true } ring && ring.Epoch >= stored.Epoch + epochs));
        await CheckKeysAsync(Killed);
    }

    [Fact]
    public async Task Empty_node_should_neither_join_a_held_cluster_nor_found_another()
    {
        await ExtractAndStartAsync(Version040, First, Second);
        await using var empty = new TestNode(
            "n4", _directory["n4"], LoopbackPorts.Reserve(), Ports, "akkakv.cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1 }");

        await empty.StartAsync();

        await UntilWaitingAsync(empty, "this release cannot join an older one");
    }

    private static Ring RingOf(TestNode node) => node.Running.Parts.Context.VotingRing!;

    private static Task UntilWaitingAsync(TestNode node, string reason) => Eventually.HoldsAsync(
        async () => (await node.Http.GetAsync("/health/ready")).Text.Contains(reason, StringComparison.Ordinal), $"{node.Name} says: {reason}");

    private async Task ExtractAndStartAsync(string commit, params TestNode[] nodes)
    {
        GoldenArchive.Extract($"cluster-{commit}", _directory.Path);
        await Task.WhenAll(nodes.Select(node => node.StartAsync()));
    }

    private async Task FinishWorkAsync()
    {
        foreach (var node in _nodes)
        {
            await node.ServesAsync();
            await Eventually.HoldsAsync(() => !RingOf(node).IsMoving, $"{node.Name} knows that the moves are complete");
            await Eventually.HoldsAsync(async () => await HintsAsync(node) == 0, $"{node.Name} has replayed its hints");
        }
    }

    private static async Task<long> HintsAsync(TestNode node) =>
        (await node.Http.GetAsync("/cluster/hints")).Json.GetProperty("hints").GetInt64();

    /// <summary>The users from 25 were written, and the keys under <c>deleted/</c> were deleted, while n3 was down.</summary>
    private static async Task CheckKeysAsync(TestNode node)
    {
        var expected = new SortedDictionary<string, string>(StringComparer.Ordinal) { ["siblings"] = "one two" };
        for (var user = 0; user < 100; user++) expected[$"user/{user}"] = user < 25 ? $"old-{user}" : $"name-{user}";
        for (var key = 0; key < 10; key++) expected[$"strong/{key}"] = $"value-{key}";

        await using var kv = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [node.Http.Address.ToString()], Timeout = Eventually.Limit });
        foreach (var (key, values) in expected)
            Assert.Equal(values, string.Join(' ', (await kv.GetEntryAsync<string>(key)).Siblings.Order(StringComparer.Ordinal)));
        for (var key = 0; key < 10; key++) Assert.Null(await kv.GetValueAsync<string>($"deleted/{key}"));
        var listed = await kv.ListKeysAsync("").ToListAsync();
        Assert.Equal(expected.Keys, listed.Where(key => !key.StartsWith("akka-persistence/", StringComparison.Ordinal)));
    }

    /// <summary>Akka's JSON serializer stored the message with the name of the assembly that had its type in the first release.</summary>
    private static async Task CheckEventWithAMessageAsync(TestNode node)
    {
        var settings = ConfigurationFactory.ParseString("akka.loglevel = OFF");
        using var system = ActorSystem.Create("shop", settings.WithFallback(AkkaKvPersistence.ConfigFor($"127.0.0.1:{node.Port}")));
        var journal = PersistenceQuery.Get(system).ReadJournalFor<AkkaKvReadJournal>(AkkaKvReadJournal.Identifier);

        var events = await journal.CurrentEventsByPersistenceId("audit", 0, long.MaxValue).RunWith(Sink.Seq<EventEnvelope>(), system.Materializer());

        Assert.Equal(new WriteFailed("cart", new NotEnoughReplicas(2, 1)), Assert.Single(events).Event);
    }

    /// <summary>The recorded event has the name of this type and of its assembly.</summary>
    public sealed record WriteFailed(string Key, RequestFailure Failure);
}
