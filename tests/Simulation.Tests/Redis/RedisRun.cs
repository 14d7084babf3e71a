using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>Deliberate bugs in the execution of Redis commands.</summary>
public enum RedisBug
{
    None,

    /// <summary>A batch is committed without checking that the key is as it was read.</summary>
    ConditionDropped,

    /// <summary>A write with an unknown outcome is resent as a new write.</summary>
    RetryAsNewWrite,

    /// <summary>A write with an unknown outcome is treated as rejected.</summary>
    TimeoutCountsAsRejection,
}

/// <summary>One seeded run in which Redis clients use one key through all nodes, during faults. The history must be linearizable.</summary>
internal sealed class RedisRun
{
    private const int Clients = 5;
    private const int CallsPerClient = 8;

    private readonly Simulation _simulation;
    private readonly RedisBug _bug;
    private readonly RedisHistory _history = new("key");
    private readonly Dictionary<SimNode, SimRedisServer> _servers = [];
    private readonly Dictionary<string, int> _coverage = [];

    private RedisRun(int seed, RedisBug bug, bool isTraced)
    {
        var chance = new Chance(seed);
        var faults = StrongShape.DrawFaults(chance) with
        {
            PauseEveryMilliseconds = chance.Of(0.1) ? chance.Between(300, 2_000) : 0,
            ClockJumpEveryMilliseconds = chance.Of(0.2) ? chance.Between(50, 400) : 0,
            IsOneClockWrong = chance.Of(0.5),
        };
        _simulation = Simulation.With(faults, seed, nodes: chance.Between(3, 5), isTraced: isTraced, isModelled: false);
        _simulation.Ring = new Ring(_simulation.Ring.Document with { Epoch = 2, ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)] });
        foreach (var node in _simulation.Nodes) node.TakeRing(_simulation.Ring);
        _bug = bug;
    }

    private Chance Chance => _simulation.Chance;

    /// <summary>Runs a seed to completion; throws <see cref="SimulationFault"/> on a violation.</summary>
    /// <returns>The events that the run covered.</returns>
    public static IReadOnlyDictionary<string, int> Run(int seed, RedisBug bug = RedisBug.None, Action<string>? trace = null)
    {
        var run = new RedisRun(seed, bug, trace is not null);
        try
        {
            run.Run();
            return run._coverage;
        }
        finally
        {
            foreach (var line in run._simulation.Trace.Lines) trace!(line);
        }
    }

    private void Run()
    {
        var faults = new FaultSchedule(_simulation);
        faults.Begin();
        Wait(Task.WhenAll([.. Enumerable.Range(0, Clients).Select(_ => RunClientAsync())]));
        _simulation.Faults = Faults.None;
        faults.End();
        Wait(DelayAsync(8_000_000));
        foreach (var node in _simulation.Nodes) Wait(CallAsync(node, _history.Get()));
        if (_servers.Values.Any(server => server.IsAlive && server.Services.Keys.Count + server.Services.Keys.OperationCount > 0))
            throw new SimulationFault("A node still has a queue although the cluster is idle.");
        if (!_history.IsLinearizable) throw new SimulationFault($"The history is not linearizable:\n{_history}");
    }

    private void Wait(Task task)
    {
        _simulation.RunUntil(() => task.IsCompleted, "all clients were done");
        task.GetAwaiter().GetResult();
    }

    private async Task RunClientAsync()
    {
        for (var call = 0; call < CallsPerClient; call++)
        {
            await DelayAsync(Chance.Between(0, Chance.Of(0.6) ? 1_000 : 100_000));
            var node = Chance.OneOf(_simulation.Nodes);
            if (node is { IsUp: true, IsPaused: false }) await CallAsync(node, _history.Draw(Chance.Between(0, 999), usesScripts: false));
        }
    }

    private async Task CallAsync(SimNode node, RedisCall call)
    {
        if (!_servers.TryGetValue(node, out var server) || !server.IsAlive) _servers[node] = server = StartServer(node);
        var (client, invoked) = (server.Connect(), _simulation.Events.Now);
        var replies = Task.WhenAll([.. call.Commands.Select(client.SendAsync)]);
        while (!replies.IsCompleted && server.IsAlive) await Task.WhenAny(replies, DelayAsync(50_000));
        Cover(_history.Record(call, invoked, replies.IsCompleted ? await replies : null, _simulation.Events.Now));
    }

    private SimRedisServer StartServer(SimNode node) => new(node)
    {
        ChangeRequest = request => (_bug, request) switch
        {
            (RedisBug.ConditionDropped, WriteRequest write) when write.Condition != WriteCondition.Never => write with { Condition = default },
            (RedisBug.RetryAsNewWrite, WriteRequest { WriteId: { IsRetry: true } id } write) =>
                write with { WriteId = id with { Source = Chance.Guid() } },
            _ => request,
        },
        ChangeResponse = (request, response) =>
        {
            Cover($"{request.GetType().Name}{(request is WriteRequest { WriteId.IsRetry: true } ? " again" : "")}: {response.GetType().Name}");
            return _bug == RedisBug.TimeoutCountsAsRejection && response is RequestTimeout ? new Overloaded(default) : response;
        },
    };

    private Task DelayAsync(long microseconds)
    {
        var delay = new TaskCompletionSource();
        _simulation.Events.After(microseconds, delay.SetResult);
        return delay.Task;
    }

    private void Cover(string what) => _coverage[what] = _coverage.GetValueOrDefault(what) + 1;
}
