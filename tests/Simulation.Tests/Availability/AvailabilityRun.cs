using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One seeded outage of two owners of a partition, among 5 to 15 nodes, during transactions. Afterward, every operation whose own keys have
/// a majority must succeed, and every other one must fail alone, before its timeout, and with the names of the nodes.
/// </summary>
internal sealed class AvailabilityRun(OutageCluster cluster)
{
    private const int Elements = 80;

    private readonly Dictionary<string, int> _coverage = [];

    private Simulation Simulation => cluster.Simulation;

    private Chance Chance => Simulation.Chance;

    public static IReadOnlyDictionary<string, int> Run(int seed, Action<string>? trace)
    {
        using var cluster = new OutageCluster(seed, nodes: new Chance(seed).Between(5, 15));
        if (trace is not null) cluster.TraceSteps(trace);
        var run = new AvailabilityRun(cluster);
        run.Run();
        return run._coverage;
    }

    private static string Words(int first, int count, Func<int, string> wordOf) => string.Join(' ', Enumerable.Range(first, count).Select(wordOf));

    private static string ArrayOf(int first, int count) =>
        $"Array [{string.Join(", ", Enumerable.Range(first, count).Select(number => $"Bulk element-{number}"))}]";

    private static string Push(string list, int first) => $"RPUSH {list} {Words(first, Elements, number => $"element-{number}")}";

    private static string Score(string set, int first) => $"ZADD {set} {Words(first, Elements / 4, number => $"{number} element-{number}")}";

    private void Run()
    {
        ReadOnlyMemory<byte> lost = Chance.OneOf([TransactionKeys.Snapshot, TransactionKeys.Enabled, TransactionKeys.Receipt(Chance.Guid())]);
        cluster.Victims.AddRange(cluster.OwnersOf(lost).Skip(Chance.Between(0, 1)).Take(2));
        var list = cluster.NewKey();
        var set = cluster.NewKey();
        CreateCollections(list, set);
        if (Draw("backup running", 0.5)) cluster.Wait(cluster.Snapshots().BeginAsync());

        CheckInterruptedTransactions();
        CheckCommands();
        CheckCollections(list, set);
        CheckClientTransactions();
        CheckUnavailableKey();
    }

    private void CreateCollections(string list, string set)
    {
        var isRenamed = Draw("renamed", 0.3);
        Expect($"Integer {Elements}", Push(isRenamed ? "old-list" : list, 0));
        Expect($"Integer {Elements / 4}", Score(isRenamed ? "old-set" : set, 0));
        if (isRenamed) Expect("Status OK; Status OK", $"RENAME old-list {list}; RENAME old-set {set}");
        if (isRenamed) cluster.Sweep();
    }

    private void CheckInterruptedTransactions()
    {
        List<(SimNode Node, string Keys, Task<string> Reply)> writes = [];
        foreach (var node in cluster.Victims.Concat(cluster.Victims).Append(cluster.AnyNode()).Append(cluster.AnyNode()))
        {
            string[] keys = [cluster.NewKey(), cluster.NewKey()];
            writes.Add((node, string.Join(' ', keys), cluster.ServerOf(node).Connect().SendAsync($"MSET {keys[0]} 1 {keys[1]} 1")));
            Simulation.Wait(Chance.Between(0, 5));
        }

        cluster.Fail();
        foreach (var (node, keys, reply) in writes)
        {
            if (node.IsUp) Assert.Equal("Status OK", cluster.ResultOf(reply));
            var values = cluster.Connect().Run($"MGET {keys}");
            if (reply.IsCompleted || values != "Array [Null, Null]") Assert.Equal("Array [Bulk 1, Bulk 1]", values);
        }

        if (Simulation.Nodes.Any(node => node.IsUp && node.Transactions.Engine.Recovery.Latest is not null)) _coverage["intent recovered"] = 1;
    }

    private void CheckCommands()
    {
        var keys = Enumerable.Range(0, 20).Select(_ => cluster.NewKey()).ToList();
        Expect("Status OK", $"MSET {Words(0, keys.Count, index => $"{keys[index]} 1")}");
        Expect("Integer 2; Status OK; Integer 1; Bulk 2", $"INCR {keys[0]}; SET {keys[1]} 5; DEL {keys[2]}; GET {keys[0]}");
        Assert.EndsWith("Array [Integer 6, Integer 1]", cluster.Connect().Run($"WATCH {keys[2]}; MULTI; INCR {keys[1]}; INCR {keys[2]}; EXEC"), StringComparison.Ordinal);
    }

    private void CheckCollections(string list, string set)
    {
        if (Draw("forwarded", 0.3))
        {
            foreach (var node in Simulation.Nodes.Where(node => node.IsUp)) cluster.ServerOf(node).Services.Forwarder!.Keys.Add(UnicodeText.ToUtf8(list));
        }

        Expect($"Integer {2 * Elements}", Push(list, Elements));
        Expect(ArrayOf(0, 2 * Elements), $"LRANGE {list} 0 -1");
        Expect("Status OK", $"LTRIM {list} {Elements} -1");
        Expect(ArrayOf(Elements, Elements), $"LPOP {list} {Elements}");
        Expect($"Integer {Elements / 4}", Score(set, Elements / 4));
        Expect(ArrayOf(0, Elements / 2), $"ZRANGE {set} 0 -1");
    }

    private void CheckClientTransactions()
    {
        var sender = new TransactionSender(SendAsync, new WriteIdSource(Chance.Guid()) { Time = new NodeClock(Simulation.Events) });
        var key = cluster.NewKey();
        var transfer = new Transact([], [new Add(key, 1), new Add(cluster.NewKey(), -1)]);
        Assert.IsType<Transacted>(cluster.ResultOf(sender.SendAsync(transfer, CancellationToken.None)).Reply);
        Expect("Bulk 1", $"GET {key}");

        async Task<ClientReply> SendAsync(Transact request, CancellationToken cancellation)
        {
            var reply = await cluster.AnyNode().Transactions.Handler.RunAsync(request);
            if (reply is NotEnoughReplicas) _coverage["writer replaced"] = 1;
            return reply;
        }
    }

    private void CheckUnavailableKey()
    {
        var lost = cluster.NewKey(isAvailable: false);
        var key = cluster.NewKey();
        var error = $"Error NOREPLICAS [^;]*unreachable: {string.Join(", ", cluster.Victims.Select(node => node.Name).Order())}[^;]*";
        var startedAt = Simulation.Events.Now;
        Assert.Matches($"^Status OK; {error}; Integer 2; {error}; Bulk 2$", Send($"SET {key} 1; GET {lost}; INCR {key}; MGET {key} {lost}; GET {key}"));
        Assert.Matches($"^Integer 3; {error}; Error TRYAGAIN", Send($"INCR {key}; MSET {key} 0 {lost} 0; INCR {key}"));
        Assert.Matches($"^{error}$", Send($"SET {lost} 1"));
        Expect("Bulk 3", $"GET {key}");
        Assert.InRange(TimeSpan.FromMicroseconds(Simulation.Events.Now - startedAt), TimeSpan.Zero, cluster.AnyNode().Transactions.RequestTimeout);
    }

    private string Send(string commands) => cluster.Connect().RunTogether(commands);

    private void Expect(string expected, string commands)
    {
        var replies = Send(commands);
        if (replies != expected) throw new SimulationFault($"{commands[..Math.Min(60, commands.Length)]} returned: {replies}");
    }

    private bool Draw(string what, double chance)
    {
        var isDrawn = Chance.Of(chance);
        if (isDrawn) _coverage[what] = 1;
        return isDrawn;
    }
}
