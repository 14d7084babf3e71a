using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A cluster of strong keys with Redis servers, in which chosen nodes fail.</summary>
internal sealed class OutageCluster : IDisposable
{
    private const int SweepPasses = 6;

    private readonly Dictionary<SimNode, SimRedisServer> _servers = [];
    private readonly CancellationTokenSource _ended = new();
    private int _keys;

    public OutageCluster(int seed, int nodes)
    {
        SynchronizationContext.SetSynchronizationContext(null);
        Simulation = Simulation.With(Faults.None, seed, nodes, isModelled: false);
        Simulation.Ended = _ended.Token;
        Simulation.ReportsOutages = true;
        Simulation.KeyCopies = new GlobalKeyCopies(Simulation.Ring.Document.Partitions.Length);
        Simulation.TransactionSizes = new SizeRules { Ordinary = TransactionSize.Ordinary with { UsedKeys = 12 }, KeyListBytes = 100 };
        Change(Simulation.Ring.Document.Needing(NodeFeature.Transactions) with { ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)] });
    }

    public Simulation Simulation { get; }

    /// <summary>The nodes that <see cref="Fail"/> stops.</summary>
    public List<SimNode> Victims { get; } = [];

    public void TraceSteps(Action<string> trace) => Simulation.InterceptStep = async (node, request, send) =>
    {
        var reply = await send(request);
        trace($"{Simulation.Events.Now} {node} {Trace.Short(request)}: {Trace.Short(reply)}");
        return reply;
    };

    public IEnumerable<SimNode> OwnersOf(ReadOnlyMemory<byte> key) => Simulation.OwnersOf(System.Text.Encoding.UTF8.GetString(key.Span));

    /// <summary>An unused key that keeps or loses its majority with the victims.</summary>
    public string NewKey(bool isAvailable = true)
    {
        while (true)
        {
            var key = $"key{_keys++}";
            if (Simulation.OwnersOf(key).Count(Victims.Contains) < 2 == isAvailable) return key;
        }
    }

    public SimNode AnyNode() => Simulation.Chance.OneOf([.. Simulation.Nodes.Where(node => node.IsUp)]);

    public SimRedisClient Connect() => ServerOf(AnyNode()).Connect();

    public SimRedisServer ServerOf(SimNode node)
    {
        if (_servers.TryGetValue(node, out var server) && server.IsAlive) return server;
        server = new SimRedisServer(node, hasPrefixes: false) { RequestTimeout = TimeSpan.FromSeconds(5) };
        server.Services.Forwarder = new(server.Services, new SimRedisPeers(node, ServerOf, (request, deliver) => deliver(request)));
        _servers[node] = server;
        return server;
    }

    public void Fail()
    {
        foreach (var node in Victims) node.Crash();
        Simulation.DetectFailures();
    }

    public void Recover()
    {
        foreach (var node in Victims) node.Start();
        Simulation.DetectFailures();
    }

    /// <summary>Runs the sweep, which also gathers pages. The simulated key indexes fail at random, so one pass may list nothing.</summary>
    public void Sweep()
    {
        for (var pass = 0; pass < SweepPasses; pass++) Wait(new PageSweeper(AnyNode().Transactions.Engine, _ => true).RunAsync());
    }

    public BackupSnapshots Snapshots()
    {
        var engine = AnyNode().Transactions.Engine;
        return new BackupSnapshots(engine.Environment, engine.Steps);
    }

    public void Wait(Task task)
    {
        Simulation.RunUntil(() => task.IsCompleted, "the request was answered");
        task.GetAwaiter().GetResult();
    }

    public T ResultOf<T>(Task<T> task)
    {
        Wait(task);
        return task.GetAwaiter().GetResult();
    }

    public void Dispose()
    {
        _ended.Cancel();
        _ended.Dispose();
    }

    private void Change(RingDocument ring)
    {
        Simulation.Ring = new Ring(ring with { Epoch = ring.Epoch + 1 });
        foreach (var node in Simulation.Nodes) node.TakeRing(Simulation.Ring);
    }
}
