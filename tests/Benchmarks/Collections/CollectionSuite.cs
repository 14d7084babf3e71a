using System.Text;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Benchmarks;

/// <summary>Compares lists, sorted sets, hashes and BullMQ with Valkey and Kvrocks, or checks the resources that they use.</summary>
internal sealed class CollectionSuite(CollectionOptions options, Report report, string folder, CancellationToken stop)
{
    private const string Table = "Collections", AkkaKv = "AkkaKv", Release = "AkkaKv release", Valkey = "Valkey", Kvrocks = "Kvrocks";
    private const int Connections = 64, Backlog = 500_000, ReadFields = 5_000, Large = 1_000_000;

    /// <summary>Each run starts a new worker, which takes a while to reach its rate.</summary>
    private const int ShortestJobSeconds = 12;

    /// <summary>The first one is this build.</summary>
    private readonly List<Target> _targets = [];

    private sealed record Target(string System, params int[] Ports)
    {
        public int Port => Ports[0];
    }

    public static Task<int> RunAsync(CollectionOptions options)
    {
        var report = new Report(new ReportHead([Table], SystemsOf(options), options.Rounds, options));
        var folder = SuiteRun.FolderIn(options.Directory);
        return SuiteRun.RunAsync(report, folder, options.JsonFile, stop =>
        {
            var suite = new CollectionSuite(options, report, folder, stop);
            if (options.SteadyMinutes > 0) return suite.RunSteadyAsync();
            if (options.BudgetMebibytes > 0) return suite.CheckBudgetAsync();
            return options.RunsOnlyScores ? suite.CompareScoresAsync() : suite.CompareAsync();
        });
    }

    private static string[] SystemsOf(CollectionOptions options)
    {
        if (options.SteadyMinutes > 0 || options.BudgetMebibytes > 0) return [AkkaKv];
        return options.RunsOnlyScores ? [AkkaKv, Release] : [AkkaKv, Release, Valkey, Kvrocks];
    }

    private static int[] PortsOf(AkkaKvServers servers) => [.. servers.Nodes.Select(node => node.RedisPort!.Value)];

    private static string[] Push(string key) => ["LPUSH", key, "__data__"];

    private static string[] SetField(int size) => ["HSET", $"hash:{size}", "field:__rand_int__", "value:__rand_int__"];

    private static string[] SetScore(int size) => ["ZADD", $"zset:{size}", "__rand_int__", "member:__rand_int__"];

    private async Task CompareAsync()
    {
        report.AddNote("Each Valkey write is followed by WAITAOF 1 1, except those of BullMQ. Kvrocks keeps one copy.");
        await using var nodes = await RespSuite.StartNodesAsync(new NodeLaunch(options.Program, ""), folder, stop);
        if (!options.RunsOnlyJobs) await MeasureThroughAllNodesAsync(nodes);
        await using var valkey = (ValkeyServers)await ValkeyServers.StartAsync(folder, stop);
        await using var release = options.ReleaseProgram is null ? null
            : await RespSuite.StartNodesAsync(new NodeLaunch(options.ReleaseProgram, ""), Path.Combine(folder, "release"), stop);
        Target[] released = release is null ? [] : [new(Release, release.Nodes[0].RedisPort!.Value)];
        _targets.AddRange(new(AkkaKv, nodes.Nodes[0].RedisPort!.Value), new(Valkey, valkey.Primary.Port));

        _targets.AddRange(released);
        await MeasureAsync("BullMQ jobs", RunJobsAsync, warmsUp: true);
        if (options.RunsOnlyJobs) return;
        _targets.RemoveAll(target => target.System == Release);
        // The scripts of BullMQ 6.7 fail on Kvrocks 2.14.
        await using var kvrocks = new KvrocksServer();
        await kvrocks.StartAsync(Path.Combine(folder, Kvrocks), stop);
        _targets.Add(new(Kvrocks, kvrocks.Port));
        await FillAsync(Push("list"), Backlog);
        await MeasureWritesAsync("LPUSH", Push("list"), warmsUp: true);
        await MeasureWritesAsync("RPOP", ["RPOP", "list"]);
        foreach (var write in new[] { SetField, SetScore })
        {
            foreach (var size in new[] { Large, 1_000 })
            {
                await FillAsync(write(size), size);
                await MeasureWritesAsync($"{write(size)[0]}, {size:N0} elements", write(size), size);
            }
        }

        _targets.AddRange(released);
        await FillAsync(SetField(ReadFields), ReadFields);
        string[] read = ["HGET", .. SetField(ReadFields)[1..3]];
        await MeasureAsync(
            $"HGET, {ReadFields:N0} fields, one connection",
            (target, seconds) => ValkeyBenchmark.RunAsync(target.Port, 1, seconds, read, stop, keys: ReadFields), warmsUp: true);
    }

    /// <summary>Runs one build at a time, so that neither competes with the other's compactions.</summary>
    private async Task CompareScoresAsync()
    {
        report.AddNote("Disk writes are per command and replica. They include the commit log, and flushes and compactions during the round.");
        await MeasureScoresAsync(AkkaKv, options.Program);
        if (options.ReleaseProgram is not null) await MeasureScoresAsync(Release, options.ReleaseProgram);
    }

    private async Task MeasureScoresAsync(string system, string? program)
    {
        await using var nodes = await RespSuite.StartNodesAsync(new NodeLaunch(program, ""), Path.Combine(folder, system), stop);
        var port = PortsOf(nodes)[0];
        _targets.Clear();
        _targets.Add(new(system, port));
        await FillAsync(SetScore(Large), Large);
        await Console.Error.WriteLineAsync($"{system}: loaded {Large:N0} members");
        await ValkeyBenchmark.RunAsync(port, Connections, options.WarmUpSeconds, SetScore(Large), stop, keys: Large);
        foreach (var connections in new[] { Connections, 1 })
        {
            var name = $"ZADD, {Large:N0} elements, {connections} in flight";
            for (var round = 0; round < options.Rounds; round++)
            {
                var before = nodes.WrittenBytes;
                var rate = await ValkeyBenchmark.RunAsync(port, connections, options.Seconds, SetScore(Large), stop, keys: Large);
                var bytes = (nodes.WrittenBytes - before) / (rate * options.Seconds * nodes.Replicas);
                await Console.Error.WriteLineAsync($"{system}, {name}: {Report.Text(rate)} per second, {Report.Text(bytes)} bytes each");
                report.Add(Table, system, new Figure(name, rate, "ops/s", MoreIsBetter: true));
                report.Add(Table, system, new Figure($"{name}, disk writes", bytes, "bytes", MoreIsBetter: false));
            }
        }
    }

    private async Task MeasureThroughAllNodesAsync(AkkaKvServers nodes)
    {
        _targets.Add(new(AkkaKv, PortsOf(nodes)));
        await MeasureAsync("BullMQ jobs through three nodes", RunJobsAsync, warmsUp: true);
        await MeasureAsync("LPUSH through three nodes", PushAsync, warmsUp: true);
        _targets.Clear();

        async Task<double> PushAsync(Target target, int seconds) => (await Task.WhenAll(
            target.Ports.Select(port => ValkeyBenchmark.RunAsync(port, Connections / target.Ports.Length, seconds, Push("shared"), stop)))).Sum();
    }

    /// <summary>Adds the elements of a command for every number below the size. Adding them in the tree's order saves minutes.</summary>
    private async Task FillAsync(string[] command, int size)
    {
        var member = command[0] == "ZADD" ? command[3] : command[2];
        var members = Enumerable.Range(0, size).Select(number => Expand(member, number))
            .OrderBy(text => (ReadOnlyMemory<byte>)MemberIndex.KeyOf(Encoding.UTF8.GetBytes(text)), KeyComparer.Instance).ToList();
        foreach (var target in _targets)
        {
            await using var connection = await StackExchange.Redis.ConnectionMultiplexer.ConnectAsync($"127.0.0.1:{target.Port},asyncTimeout=60000");
            foreach (var chunk in members.Index().Chunk(1_000))
            {
                var words = chunk.SelectMany(one => command[2..].Select(word => word == member ? one.Item : Expand(word, one.Index)));
                await connection.GetDatabase().ExecuteAsync(command[0], args: (object[])[command[1], .. words]).WaitAsync(stop);
            }
        }

        static string Expand(string word, int number) =>
            word == "__data__" ? new string('x', 100) : word.Replace("__rand_int__", $"{number:D12}", StringComparison.Ordinal);
    }

    private async Task<double> RunJobsAsync(Target target, int seconds)
    {
        var result = await BullMqLoad.RunAsync(target.Ports, Math.Max(seconds, ShortestJobSeconds), rate: 0, stop);
        if (result.Failure is { } failure) report.AddFailure(Table, target.System, "BullMQ", failure);
        return result.PerSecond;
    }

    private Task MeasureWritesAsync(string name, string[] command, int size = 1, bool warmsUp = false) => MeasureAsync(
        name,
        (target, seconds) => ValkeyBenchmark.RunAsync(
            target.Port, Connections, seconds, target.System == Valkey ? ValkeyBenchmark.Durable(command) : command, stop, keys: size),
        warmsUp);

    private async Task MeasureAsync(string name, Func<Target, int, Task<double>> run, bool warmsUp)
    {
        foreach (var target in _targets.Where(target => warmsUp && target.System is AkkaKv or Release)) await run(target, options.WarmUpSeconds);
        for (var turn = 0; turn < options.Rounds * _targets.Count; turn++)
        {
            var target = _targets[(turn + (turn / _targets.Count)) % _targets.Count];
            var rate = await run(target, options.Seconds);
            await Console.Error.WriteLineAsync($"{target.System}, {name}: {Report.Text(rate)} per second");
            report.Add(Table, target.System, new Figure(name, rate, "ops/s", MoreIsBetter: true));
        }
    }

    /// <summary>Fills one collection of each type in the same cluster, and changes it at random.</summary>
    private async Task CheckBudgetAsync()
    {
        await using var nodes = await RespSuite.StartNodesAsync(new NodeLaunch(options.Program, $"memory = {options.BudgetMebibytes}MiB"), folder, stop);
        _targets.Add(new(AkkaKv, PortsOf(nodes)));
        foreach (var write in new[] { Push("list"), ["SADD", "set", "member:__rand_int__"], SetField(Large), SetScore(Large), ["XADD", "stream", "*", "field", "__data__"] })
        {
            await (write[0] == "XADD" ? ValkeyBenchmark.RepeatAsync(_targets[0].Port, Large, write, stop) : FillAsync(write, Large));
            await MeasureWritesAsync(write[0], write, Large);
            var peak = nodes.Nodes.Max(node => nodes.ProcessOf(node).PeakMemoryBytes) >> 20;
            await Console.Error.WriteLineAsync($"Peak memory: {peak} MiB");
            report.Add(Table, AkkaKv, new Figure($"peak memory after {write[0]}", peak, "MiB", MoreIsBetter: false));
            if (peak >= options.BudgetMebibytes) report.AddFailure(Table, AkkaKv, write[0], "a node exceeded its budget");
        }
    }

    /// <summary>The jobs alone would take 20 minutes to fill the caches, so a shorter run would understate the memory.</summary>
    private async Task FillCachesAsync(int port)
    {
        const int Keys = 30_000, ValueBytes = 4_000;
        await ValkeyBenchmark.RepeatAsync(port, Keys, ValkeyBenchmark.Set, stop, depth: 1, ValueBytes);
        await ValkeyBenchmark.RepeatAsync(port, Keys, ValkeyBenchmark.Get, stop);
    }

    private async Task RunSteadyAsync()
    {
        await using var nodes = await RespSuite.StartNodesAsync(new NodeLaunch(options.Program, SteadyState.Settings), folder, stop);
        await FillCachesAsync(PortsOf(nodes)[0]);
        var steady = new SteadyState(report, Table, AkkaKv, nodes, stop);
        var (killedAfter, restartedAfter) = (options.SteadyMinutes / 3, options.SteadyMinutes / 2);
        for (var minute = 1; minute <= options.SteadyMinutes; minute++)
        {
            var result = await BullMqLoad.RunAsync(PortsOf(nodes)[..1], seconds: 60, options.Rate, stop);
            await steady.RecordAsync(minute, result.P50, result.P99, result.Failure);
            if (minute == killedAfter) await nodes.KillAsync(nodes.Nodes[^1]);
            if (minute == restartedAfter && killedAfter > 0) nodes.Start(nodes.Nodes[^1]);
        }
    }
}
