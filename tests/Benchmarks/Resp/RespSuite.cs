namespace AkkaKv.Benchmarks;

/// <summary>Compares the Redis listener with Valkey and Garnet, and measures a node's memory with many clients.</summary>
internal static class RespSuite
{
    private const int Connections = 64;
    private const int PipelineConnections = 16;
    private const int ManyConnections = 5_000;
    private const int BudgetMebibytes = 512;
    private const string AkkaKv = "AkkaKv", Release = "AkkaKv release", Unordered = "AkkaKv unordered", Valkey = "Valkey", Garnet = "Garnet";
    private const string Throughput = "64 connections", Pipelines = "Pipelines", Memory = "5,000 connections";

    private sealed record Target(string System, ServerGroup Servers, int Port);

    /// <param name="Name">The label in the report.</param>
    /// <param name="Table">The table of the report.</param>
    /// <param name="RunAsync">Loads a target for a number of seconds, and returns its operations per second.</param>
    private sealed record Workload(string Name, string Table, Func<Target, int, CancellationToken, Task<double>> RunAsync);

    public static Task<int> RunAsync(RespOptions options)
    {
        string[] systems = options.ReleaseProgram is null ? [AkkaKv, Unordered, Valkey, Garnet] : [AkkaKv, Unordered, Release, Valkey, Garnet];
        var report = new Report(new ReportHead([Throughput, Pipelines, Memory, BudgetCheck.Table], systems, options.Rounds, options));
        report.AddNote("Outside pipelines, each Valkey SET is followed by WAITAOF 1 1, and the pair counts as one operation.");
        var folder = SuiteRun.FolderIn(options.Directory);
        return SuiteRun.RunAsync(report, folder, options.JsonFile, async stop =>
        {
            if (options.Only is null or "throughput") await CompareAsync(report, options, Path.Combine(folder, "throughput"), stop);
            if (options.Only is null or "pipelines") await ComparePipelinesAsync(report, options, Path.Combine(folder, "pipelines"), stop);
            if (options.Only is null or "memory") await MeasureMemoryAsync(report, options, Path.Combine(folder, "memory"), stop);
            if (options.Only is null or "budget") await CheckBudgetAsync(report, options, Path.Combine(folder, "budget"), stop);
        });
    }

    private static async Task CheckBudgetAsync(Report report, RespOptions options, string folder, CancellationToken stop)
    {
        await new BudgetCheck(report, options, AkkaKv, program: null, stop).RunAsync(folder);
        if (options.ReleaseProgram is { } release)
            await new BudgetCheck(report, options, Release, release, stop).RunAsync(Path.Combine(folder, "release"));
    }

    private static async Task CompareAsync(Report report, RespOptions options, string folder, CancellationToken stop)
    {
        await using var nodes = await StartNodesAsync(new NodeLaunch(null, ""), folder, stop);
        await using var release = options.ReleaseProgram is null ? null
            : await StartNodesAsync(new NodeLaunch(options.ReleaseProgram, ""), Path.Combine(folder, "release"), stop);
        await using var valkey = (ValkeyServers)await ValkeyServers.StartAsync(folder, stop);
        await using var garnet = await GarnetServer.TryStartAsync(folder, stop);
        List<Target> targets = [new(Valkey, valkey, valkey.Primary.Port), TargetOf(AkkaKv, nodes)];
        if (garnet is not null) targets.Add(new(Garnet, garnet, garnet.Port));
        if (release is not null) targets.Add(TargetOf(Release, release));
        foreach (var target in targets)
        {
            await ValkeyBenchmark.LoadAsync(target.Port, stop);
            if (target.System == Valkey) continue;
            foreach (var command in new[] { ValkeyBenchmark.Set, ValkeyBenchmark.Get })
                await ValkeyBenchmark.RunAsync(target.Port, Connections, (options.WarmUpSeconds + 1) / 2, command, stop);
        }

        await MeasureAsync(report, options, targets, [OneByOne("SET", ValkeyBenchmark.Set), OneByOne("GET", ValkeyBenchmark.Get)], stop);
        // New keys come last, because they grow the data and evict the other keys from the caches.
        foreach (var target in targets.Where(target => target.System != Valkey))
            await ValkeyBenchmark.RunAsync(target.Port, Connections, (options.WarmUpSeconds + 1) / 2, ValkeyBenchmark.SetNew, stop);
        await MeasureAsync(report, options, targets, [OneByOne("SET on new keys", ValkeyBenchmark.SetNew)], stop);
    }

    private static async Task ComparePipelinesAsync(Report report, RespOptions options, string folder, CancellationToken stop)
    {
        await using var ordered = await StartNodesAsync(new NodeLaunch(null, ""), folder, stop);
        await using var unordered = await StartNodesAsync(new NodeLaunch(null, "redis.ordered-pipelines = off"), Path.Combine(folder, "off"), stop);
        await using var release = options.ReleaseProgram is null ? null
            : await StartNodesAsync(new NodeLaunch(options.ReleaseProgram, ""), Path.Combine(folder, "release"), stop);
        await using var valkey = (ValkeyServers)await ValkeyServers.StartAsync(folder, stop);
        await using var garnet = await GarnetServer.TryStartAsync(folder, stop);
        List<Target> targets = [new(Valkey, valkey, valkey.Primary.Port), TargetOf(AkkaKv, ordered), TargetOf(Unordered, unordered)];
        if (garnet is not null) targets.Add(new(Garnet, garnet, garnet.Port));
        if (release is not null) targets.Add(TargetOf(Release, release));
        Workload[] workloads =
        [
            Pipelined("SET, 16 connections x 16", ValkeyBenchmark.Set, depth: 16),
            Pipelined("GET, 16 connections x 16", ValkeyBenchmark.Get, depth: 16),
            Pipelined("MGET of 20 keys, 16 connections", ValkeyBenchmark.GetTwenty, depth: 1),
            new("StackExchange.Redis, 10% writes", Pipelines, (target, seconds, token) => MultiplexerLoad.RunAsync(target.Port, seconds, token)),
        ];
        foreach (var target in targets)
        {
            await ValkeyBenchmark.LoadAsync(target.Port, stop);
            if (target.System == Valkey) continue;
            foreach (var workload in workloads) await workload.RunAsync(target, Math.Max(1, options.WarmUpSeconds / workloads.Length), stop);
        }

        await MeasureAsync(report, options, targets, workloads, stop);
    }

    private static Workload OneByOne(string name, string[] command) => new(name, Throughput, (target, seconds, stop) =>
    {
        var commands = target.System == Valkey && command[0] == "SET" ? ValkeyBenchmark.Durable(command) : command;
        return ValkeyBenchmark.RunAsync(target.Port, Connections, seconds, commands, stop);
    });

    private static Workload Pipelined(string name, string[] command, int depth) =>
        new(name, Pipelines, (target, seconds, stop) => ValkeyBenchmark.RunAsync(target.Port, PipelineConnections, seconds, command, stop, depth));

    private static Target TargetOf(string system, AkkaKvServers nodes) => new(system, nodes, nodes.Nodes[0].RedisPort!.Value);

    private static async Task MeasureAsync(Report report, RespOptions options, List<Target> targets, Workload[] workloads, CancellationToken stop)
    {
        var runs = targets.SelectMany(target => workloads.Select(workload => (target, workload))).ToList();
        for (var round = 0; round < options.Rounds; round++)
        {
            foreach (var (target, workload) in runs.Skip(round % runs.Count).Concat(runs.Take(round % runs.Count)))
            {
                var rate = await MeasureAsync(report, target, workload, options.Seconds, stop);
                await Console.Error.WriteLineAsync($"Round {round + 1}: {target.System}, {workload.Name}: {Report.Text(rate)} ops/s", stop);
            }
        }
    }

    /// <summary>Adds one round's figures to the report, and returns the rate. CPU time and allocations are those of all servers.</summary>
    private static async Task<double> MeasureAsync(Report report, Target target, Workload workload, int seconds, CancellationToken stop)
    {
        var allocatedBefore = await target.Servers.AllocatedBytesAsync(stop);
        var cpuBefore = target.Servers.CpuSeconds;
        var rate = await workload.RunAsync(target, seconds, stop);
        var operations = rate * seconds;
        Add(new Figure(workload.Name, rate, "ops/s", MoreIsBetter: true));
        Add(new Figure($"{workload.Name} server CPU", 1e6 * (target.Servers.CpuSeconds - cpuBefore) / operations, "µs/op", MoreIsBetter: false));
        if (await target.Servers.AllocatedBytesAsync(stop) - allocatedBefore is { } allocated)
            Add(new Figure($"{workload.Name} allocated", allocated / operations, "B/op", MoreIsBetter: false));
        return rate;

        void Add(Figure figure) => report.Add(workload.Table, target.System, figure);
    }

    /// <summary>Uses a small budget, because the default on a large machine would leave room for anything.</summary>
    private static async Task MeasureMemoryAsync(Report report, RespOptions options, string folder, CancellationToken stop)
    {
        await using var nodes = await StartNodesAsync(new NodeLaunch(null, $"memory = {BudgetMebibytes}MiB"), folder, stop);
        var (port, process) = (nodes.Nodes[0].RedisPort!.Value, nodes.ProcessOf(nodes.Nodes[0]));
        await ValkeyBenchmark.LoadAsync(port, stop);
        AddMebibytes("peak while loading over 16 connections", process.PeakMemoryBytes);
        foreach (var command in new[] { ValkeyBenchmark.Set, ValkeyBenchmark.Get })
        {
            var rate = await ValkeyBenchmark.RunAsync(port, ManyConnections, options.Seconds, command, stop);
            report.Add(Memory, AkkaKv, new Figure(command[0], rate, "ops/s", MoreIsBetter: true));
        }

        AddMebibytes("peak", process.PeakMemoryBytes);
        AddMebibytes("budget", (long)BudgetMebibytes << 20);
        if (process.PeakMemoryBytes >> 20 >= BudgetMebibytes) report.AddFailure(Memory, AkkaKv, "peak", "the node exceeded its budget");

        void AddMebibytes(string name, long bytes) => report.Add(Memory, AkkaKv, new Figure(name, bytes >> 20, "MiB", MoreIsBetter: false));
    }

    public static async Task<AkkaKvServers> StartNodesAsync(NodeLaunch launch, string folder, CancellationToken stop)
    {
        var nodes = await AkkaKvServers.StartAsync(launch with { HasRedis = true }, folder, stop);
        await nodes.WaitUntilHealthyAsync(stop);
        return nodes;
    }
}
