namespace AkkaKv.Simulation.Tests;

/// <param name="Lines">The commands, separated by semicolons. The reply to the last one counts.</param>
/// <param name="Apply">Changes the keys' values as Redis would, and returns its reply.</param>
internal sealed record ModeledCommand(string Lines, Func<long[], string> Apply);

/// <summary>Sends Redis pipelines to random nodes, and records each command as a request that follows the one before it.</summary>
internal sealed class PipelineClients(TransactionRun run)
{
    /// <summary>Writes to a list do not commute, so the check must try every order of those whose outcome is unknown.</summary>
    private const int UnansweredLimit = 6;

    /// <summary>Stands in for a script that declares one key, and replaces the value of another.</summary>
    private static readonly ScriptCommand _swapUndeclared = new("eval", -3, CommandTraits.Write, (transaction, arguments) =>
        new(transaction.Call(CommandArguments.Of("GETSET", arguments.Excerpt(4), arguments.Excerpt(5)))));

    private readonly Dictionary<SimNode, SimRedisServer> _servers = [];
    private long _lastValue;
    private int _unanswered;

    /// <summary>True if every error is a fault.</summary>
    public bool MustSucceed { get; set; }

    private Chance Chance => run.Simulation.Chance;

    public Task SendAsync() => SendAsync(run.Workload.HasCollections
        ? Enumerable.Range(0, Chance.OneOf([1, 1, 1, 2, 4])).Select(_ => run.Collections.Draw(mayWrite: ++_unanswered <= UnansweredLimit))
        : Enumerable.Range(0, Chance.Between(2, 6)).Select(_ => Draw()));

    /// <summary>Reads all keys, with one command or with a pipeline.</summary>
    public Task ReadAllAsync()
    {
        if (Chance.Of(0.5)) return SendAsync([new($"MGET {string.Join(' ', run.Keys)}", values => $"Array [{string.Join(", ", values.Select(Bulk))}]")]);
        return SendAsync(run.Keys.Select((key, index) => new ModeledCommand($"GET {key}", values => Bulk(values[index]))));
    }

    /// <summary>Returns true if at least one command has a known result.</summary>
    public async Task<bool> SendAsync(IEnumerable<ModeledCommand> pipeline)
    {
        var node = run.AnyNode();
        if (!node.IsUp || node.IsPaused) return false;
        var server = ServerOf(node);
        var (client, invoked) = (server.Connect(), run.Simulation.Events.Now);
        var commands = pipeline.ToList();
        var replies = Chance.Of(0.7) ? client.Together(SendAll) : SendAll();
        while (server.IsAlive && !replies.TrueForAll(reply => reply.IsCompleted)) await run.DelayAsync(1);

        ObservedCall? previous = null;
        foreach (var (command, pending) in commands.Zip(replies))
        {
            var reply = pending.IsCompleted ? await pending : "Error UNCERTAIN";
            var outcome = reply.Split(' ') is ["Error", var code, ..] ? code : "answered";
            run.Cover($"pipelined: {outcome}");
            if (MustSucceed && outcome is "TRYAGAIN" or "NOREPLICAS" or "LOADING" or "UNCERTAIN")
                throw new SimulationFault($"{command.Lines} failed although its keys have a majority: {reply}");
            if (outcome != "UNCERTAIN") _unanswered--;
            if (outcome is "TRYAGAIN" or "NOREPLICAS" or "LOADING") continue;
            var isKnown = outcome != "UNCERTAIN";
            var returned = isKnown ? run.Simulation.Events.Now : default(long?);
            var call = new ObservedCall($"{command.Lines} -> {reply}", invoked, returned, values => command.Apply(values) == reply || !isKnown) { Previous = previous };
            run.History.Add(call);
            if (isKnown) previous = call;
        }

        return previous is not null;

        List<Task<string>> SendAll() =>
            commands.ConvertAll(command => command.Lines.Split("; ").Select(line => SendLineAsync(client, line)).ToList()[^1]);
    }

    private static Task<string> SendLineAsync(SimRedisClient client, string line) =>
        line.Split(' ') is ["EVAL", ..] words ? client.SendAsync(_swapUndeclared, words) : client.SendAsync(line);

    private static string Bulk(long value) => value == 0 ? "Null" : $"Bulk {value}";

    private static string Set(long[] values, long value, params int[] keys)
    {
        foreach (var key in keys) values[key] = value;
        return "Status OK";
    }

    private static long Swap(long[] values, int key, long value) => Interlocked.Exchange(ref values[key], value);

    private SimRedisServer ServerOf(SimNode node)
    {
        if (_servers.TryGetValue(node, out var server) && server.IsAlive) return server;
        _servers[node] = server = new(node, run.Bugs.Bug != TransactionBug.PipelineIsReordered, hasPrefixes: false);
        if (!run.Workload.HasCollections) return server;
        server.Services.Forwarder = new(server.Services, new SimRedisPeers(node, ServerOf, new ForwardingFaults(run).SendAsync));
        if (Chance.Of(0.5)) server.Services.Forwarder.Keys.Add(System.Text.Encoding.UTF8.GetBytes(Chance.OneOf(run.Keys)));
        return server;
    }

    private ModeledCommand Draw()
    {
        var (value, one) = (++_lastValue, Chance.Between(0, run.Keys.Length - 1));
        var other = (one + 1) % run.Keys.Length;
        var (a, b) = (run.Keys[one], run.Keys[other]);
        return Chance.Between(0, 9) switch
        {
            0 or 1 => new($"GET {a}", values => Bulk(values[one])),
            2 or 3 => new($"SET {a} {value}", values => Set(values, value, one)),
            4 => new($"GETSET {a} {value}", values => Bulk(Swap(values, one, value))),
            5 => new($"MSET {a} {value} {b} {value}", values => Set(values, value, one, other)),
            6 => new($"MGET {a} {b}", values => $"Array [{Bulk(values[one])}, {Bulk(values[other])}]"),
            7 => new($"DEL {a} {b}", values => $"Integer {Math.Sign(Swap(values, one, 0)) + Math.Sign(Swap(values, other, 0))}"),
            8 => new($"MULTI; GET {a}; SET {b} {value}; EXEC", values => $"Array [{Bulk(values[one])}, {Set(values, value, other)}]"),
            _ => new($"EVAL script 1 {a} {b} {value}", values => Bulk(Swap(values, other, value))),
        };
    }
}
