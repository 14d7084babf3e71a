using AkkaKv.Protocol;

namespace AkkaKv.Benchmarks;

/// <summary>
/// Takes a full and an incremental backup of three nodes under client load, restores them to five nodes, and compares every row on all of
/// its replicas. A row must have the last value that was acknowledged before the incremental backup began, or a later one.
/// </summary>
internal sealed class BackupSuite(BackupOptions options, FigureLog log, string folder, CancellationToken stop)
{
    private const string System = "AkkaKv";
    private const int TargetNodes = 5;
    private const int Concurrency = 1_024;

    private static readonly TimeSpan PhaseLimit = TimeSpan.FromHours(2);
    private static readonly ClusterWorkload Mixed = ClusterWorkloads.Mixed(ClusterWorkloads.PlainConnections);

    private readonly string _backups = Path.Combine(folder, "backups");

    private IEnumerable<string> BackupFiles => Directory.EnumerateFiles(_backups, "*", SearchOption.AllDirectories);

    private long BackupBytes => BackupFiles.Sum(path => new FileInfo(path).Length);

    public static async Task<int> RunAsync(IReadOnlyList<string> args)
    {
        BackupOptions options;
        try
        {
            options = BackupOptions.Parse(args);
            if (new DriveInfo(options.Directory).AvailableFreeSpace < options.RequiredDiskBytes)
                throw new ArgumentException($"This run needs {options.RequiredDiskBytes / 1e9:0.0} GB free in {options.Directory}.");
        }
        catch (Exception invalid) when (invalid is ArgumentException or IOException)
        {
            await Console.Error.WriteLineAsync(invalid.Message);
            return 2;
        }

        var table = new RowSet(options.Rows, options.ValueBytes).Name;
        var report = new Report(new ReportHead([table], [System], Rounds: 1, options, HasRatios: false));
        var (log, root) = (new FigureLog(report, System, options.JsonFile) { Table = table }, SuiteRun.FolderIn(options.Directory));
        return await SuiteRun.RunAsync(report, root, options.JsonFile, async stop =>
        {
            try
            {
                var suite = new BackupSuite(options, log, root, stop);
                await suite.RestoreAsync(await suite.BackUpAsync());
            }
            catch (InvalidOperationException failure) when (!stop.IsCancellationRequested)
            {
                log.Failure("backup", failure.Message);
            }
        });
    }

    private async Task<Expected> BackUpAsync()
    {
        var large = new LargeOptions
        {
            Rows = options.Rows,
            ValueBytes = options.ValueBytes,
            Concurrency = Concurrency,
            Settings = options.IsUnthrottled ? ["transfer.adaptive = off"] : [],
        };
        await using var cluster =
            await LargeCluster.StartAsync(large.Systems[0], Path.Combine(folder, "source"), large, log, options.Rows, stop);
        log.Progress("loading");
        await cluster.SweepAsync(options.Rows, PhaseLimit, row => cluster.Client.InsertAsync(row));
        cluster.Client.Count = options.Rows;
        await cluster.SettleAsync();

        PageCache.Fill(cluster.Tables);
        var idle = await RunLoadAsync(cluster, new LoadLength(TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(5), int.MaxValue));
        log.Cost("client p99 without a backup", idle.Latencies.MillisecondsAt(0.99), "ms");
        await CreateAsync(cluster, "full backup");

        // The load no longer picks the deleted rows.
        var live = cluster.Client.Count = options.Rows - (options.Rows / 100);
        await cluster.SweepAsync(options.Rows - live, PhaseLimit, number => cluster.Client.DeleteAsync(live + number));
        var acknowledged = Enumerable.Range(0, options.Rows).Select(cluster.Rows.Acknowledged).ToArray();
        PageCache.Evict(cluster.Tables);
        await CreateAsync(cluster, "incremental backup");
        foreach (var wrong in cluster.Client.WrongReads) log.Failure("source", wrong);
        return new Expected(cluster.Rows, acknowledged, live);
    }

    private async Task CreateAsync(LargeCluster cluster, string phase)
    {
        log.Progress(phase);
        var (before, size) = (await cluster.CountersAsync(), Directory.Exists(_backups) ? BackupBytes : 0);
        var running = MeasuredCommand.RunAsync(cluster.Servers, ["backup", "create", _backups], stop);
        var load = await RunLoadAsync(cluster, new LoadLength(TimeSpan.Zero, PhaseLimit, int.MaxValue) { Until = running });
        var command = await running;
        Record(phase, command, cluster.LiveBytes);
        log.Cost($"{phase}: size", (BackupBytes - size) / 1e6, "MB");
        log.Cost($"{phase}: disk reads of the nodes", (await cluster.CountersAsync() - before).Read / 1e6, "MB");
        log.Cost($"{phase}: client p99", load.Latencies.MillisecondsAt(0.99), "ms");
        log.Rate($"{phase}: client requests", load.Done, "requests");
    }

    private Task<LoadWindow> RunLoadAsync(LargeCluster cluster, LoadLength length) =>
        cluster.MeasureAsync("client load", cluster.Load.RunPacedAsync(Mixed, options.RequestsPerSecond, length, cluster.Stop));

    private async Task RestoreAsync(Expected expected)
    {
        Directory.Delete(Path.Combine(folder, "source"), recursive: true);
        var launch = new NodeLaunch(Program: null, $"cluster.expect = {TargetNodes}") { Nodes = TargetNodes };
        await using var servers = await AkkaKvServers.StartAsync(launch, Path.Combine(folder, "target"), stop);
        await servers.WaitUntilHealthyAsync(stop);
        PageCache.Evict(BackupFiles);

        log.Progress("restoring");
        var command = await MeasuredCommand.RunAsync(servers, ["backup", "restore", _backups], stop);
        Record("restore", command, (double)expected.Live * expected.Rows.RowBytes);
        log.Cost("restore: time spent verifying", command.Json.GetProperty("verifySeconds").GetDouble(), "s");
        log.Cost("restore: disk reads of the CLI", command.ReadBytes / 1e6, "MB");
        log.Cost("restore: disk writes of the nodes", servers.WrittenBytes / 1e6, "MB");
        log.Cost("restore: peak memory of the largest node", servers.Running.Max(node => node.PeakMemoryBytes) / 1e6, "MB");
        if (command.Json.GetProperty("keys").GetInt64() is var keys && keys != expected.Live)
            log.Failure("restore", $"{keys} keys were restored instead of {expected.Live}.");
        await CompareAsync(servers, expected);
    }

    private async Task CompareAsync(AkkaKvServers servers, Expected expected)
    {
        log.Progress("comparing");
        await using var driver = new AkkaKvDriver(servers, clients: 1);
        var sweep = await Sweep.RunAsync(options.Rows, Concurrency / 4, PhaseLimit, CompareRowAsync, stop);
        log.Rate("rows equal on all replicas", sweep.Done, "rows", sweep.IsPartial);

        async ValueTask<string?> CompareRowAsync(int row)
        {
            var get = new Get(LargeRows.Key(row)) { R = Consistency.All, IsStrict = true };
            var reply = await driver.SendAsync(0, get).ConfigureAwait(false);
            var wrong = reply switch
            {
                Found { IsAgreed: false } => "different versions on its replicas",
                Found found => expected.Rows.Check(row, expected.Acknowledged[row], found.Versions.AsSpan()),
                NotFound => expected.Rows.Check(row, expected.Acknowledged[row], []),
                _ => reply.GetType().Name,
            };
            return wrong is null ? null : $"row {row} returned {wrong}";
        }
    }

    /// <summary>The rate counts each live key and its value once, however much the command transfers.</summary>
    private void Record(string phase, MeasuredCommand command, double liveBytes)
    {
        log.Cost($"{phase}: time", command.Seconds, "s");
        log.Rate($"{phase}: rate", liveBytes / 1e6 / command.Seconds, "MB/s");
        log.Cost($"{phase}: peak memory of the CLI", command.PeakMemoryBytes / 1e6, "MB");
    }

    /// <param name="Rows">All versions that were written.</param>
    /// <param name="Acknowledged">Each row's version when the last backup began.</param>
    /// <param name="Live">The number of rows that were not deleted.</param>
    private sealed record Expected(LargeRows Rows, int[] Acknowledged, int Live);
}
