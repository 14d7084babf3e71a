using System.Net;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using AkkaKv.Hosting;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Starts the stopped clusters that the releases left in <c>testdata</c>.</summary>
/// <remarks>
/// Each has three nodes and two replicas. After n3 was killed, the others stored hints for it and committed a higher weight for it. They
/// were then stopped, with the moves pending.
/// </remarks>
[Trait("Category", "Slow")]
public sealed class GoldenClusterTests
{
    private const string FirstRelease = "72dfee1";
    private const string Settings = "akkakv { request.timeout = 60s, disks.confirm-within = 200ms }";

    /// <summary>The ports in the recorded rings.</summary>
    private static readonly int[] Ports = [25101, 25102, 25103];

    [Theory]
    [InlineData(FirstRelease)]
    [InlineData("c5c9e561")]
    public async Task Cluster_should_finish_its_work_and_serve_every_key(string commit)
    {
        using var directory = new TempDirectory();
        GoldenArchive.Extract($"cluster-{commit}", directory.Path);
        await using var first = new TestNode("n1", directory["n1"], Ports[0], Ports, Settings);
        await using var second = new TestNode("n2", directory["n2"], Ports[1], Ports, Settings);
        await using var killed = new TestNode("n3", directory["n3"], Ports[2], Ports, Settings);
        TestNode[] nodes = [first, second, killed];

        await Task.WhenAll(first.StartAndServeAsync(), second.StartAndServeAsync());
        Assert.True(IsMoving(first), "The recorded ring has a pending move.");
        Assert.NotEqual(0, await HintsAsync(first) + await HintsAsync(second));

        await killed.StartAndServeAsync();
        foreach (var node in nodes)
        {
            await Eventually.HoldsAsync(() => !IsMoving(node), $"{node.Name} knows that the moves are complete");
            await Eventually.HoldsAsync(async () => await HintsAsync(node) == 0, $"{node.Name} has replayed its hints");
        }

        await CheckKeysAsync(killed);
        await Eventually.HoldsAsync(
            async () => (await first.Http.PostAsync("/cluster/finalize", "")).Status == HttpStatusCode.OK, "the upgrade is finalized");
        await CheckKeysAsync(first);
        if (commit == FirstRelease) await CheckEventWithAMessageAsync(first);
        await Task.WhenAll(nodes.Select(node => node.StopAsync()));
    }

    private static bool IsMoving(TestNode node) =>
        node.Running.Parts.Context.Ring!.Document.Partitions.Any(partition => partition.Phase != MovePhase.None);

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
