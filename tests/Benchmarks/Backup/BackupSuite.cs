extern alias cli;

using AkkaKv.Protocol;
using Cli = cli::AkkaKv.Cli;

namespace AkkaKv.Benchmarks;

/// <summary>
/// Takes a full backup of three nodes under client load and incremental ones, restores them to five nodes, and compares every row on all
/// of its replicas.
/// </summary>
internal sealed class BackupSuite(BackupOptions options, FigureLog log, string folder, CancellationToken stop)
{
    private const string System = "AkkaKv";
    private const int TargetNodes = 5;
    private const int Concurrency = 1_024;

    private static readonly TimeSpan PhaseLimit = TimeSpan.FromHours(2);
    private static readonly ClusterWorkload Mixed = ClusterWorkloads.Mixed(ClusterWorkloads.PlainConnections);

    private readonly string _backups = Path.Combine(folder, "backups");
    private long _overwritten;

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
                var expected = await suite.BackUpAsync();
                Directory.Delete(Path.Combine(root, "source"), recursive: true);
                if (options.ScheduledBackups > 0) await suite.RestoreAsync("restore of the full backup", ["--id", expected.FullId], null);
                await suite.RestoreAsync("restore", [], expected);
            }
            catch (InvalidOperationException failure) when (!stop.IsCancellationRequested)
            {
                log.Failure("backup", failure.Message);
            }
        });
    }

    private async Task<Expected> BackUpAsync()
    {
        string?[] settings =
        [
            options.IsUnthrottled ? "transfer.adaptive = off" : null,
            options.Partitions is { } count ? $"cluster.partitions = {count}" : null,
        ];
        var large = new LargeOptions
        {
            Rows = options.Rows,
            ValueBytes = options.ValueBytes,
            Concurrency = Concurrency,
            Settings = [.. settings.OfType<string>()],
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
        var full = await CreateFullAsync(cluster);
        await CreateInProcessAsync(cluster);

        // Half of the changes are deletions. Later writes no longer pick those rows.
        var live = cluster.Client.Count = options.Rows - (options.Rows / 200);
        await cluster.SweepAsync(options.Rows - live, PhaseLimit, number => cluster.Client.DeleteAsync(live + number));
        await OverwriteAsync(cluster, options.Rows / 200);
        if (options.Compacts) await MeasuredCommand.RunAsync(cluster.Servers, ["compact"], stop);
        await CreateIncrementalAsync(cluster);

        if (options.ScheduledBackups > 0) await RunScheduleAsync(cluster);
        foreach (var wrong in cluster.Client.WrongReads) log.Failure("source", wrong);
        return new Expected(cluster.Rows, [.. Enumerable.Range(0, options.Rows).Select(cluster.Rows.Acknowledged)], live, full);
    }

    private async Task<string> CreateFullAsync(LargeCluster cluster)
    {
        const string Phase = "full backup";
        log.Progress(Phase);
        var running = MeasuredCommand.RunAsync(cluster.Servers, ["backup", "create", _backups], stop);
        var load = await RunLoadAsync(cluster, new LoadLength(TimeSpan.Zero, PhaseLimit, int.MaxValue) { Until = running });
        var command = await running;
        Record(Phase, command, cluster.LiveBytes);
        log.Cost($"{Phase}: size", BackupBytes / 1e6, "MB");
        log.Cost($"{Phase}: client p99", load.Latencies.MillisecondsAt(0.99), "ms");
        log.Rate($"{Phase}: client requests", load.Done, "requests");
        return command.Json.GetProperty("id").GetString()!;
    }

    /// <summary>Runs without clients or compactions and from a cold page cache, so the disk reads are those of the backup.</summary>
    private async Task CreateIncrementalAsync(LargeCluster cluster)
    {
        const string Phase = "incremental backup";
        await cluster.SettleAsync();
        log.Progress(Phase);
        PageCache.Evict(cluster.Tables.Concat(BackupFiles));
        var (before, size) = (await cluster.CountersAsync(), BackupBytes);
        var command = await MeasuredCommand.RunAsync(cluster.Servers, ["backup", "create", _backups], stop);
        var read = (await cluster.CountersAsync() - before).Read;
        Record(Phase, command, cluster.LiveBytes);
        log.Cost($"{Phase}: size", (BackupBytes - size) / 1e6, "MB");
        log.Cost($"{Phase}: disk reads of the nodes", read / 1e6, "MB");
        log.Cost($"{Phase}: disk reads of the CLI", command.ReadBytes / 1e6, "MB");
        log.Cost($"{Phase}: all reads, as a share of one copy of the tables", 100 * (read + command.ReadBytes) / cluster.TableBytes, "%");
    }

    private async Task RunScheduleAsync(LargeCluster cluster)
    {
        var (size, seconds) = (BackupBytes, new List<double>());
        for (var run = 0; run < options.ScheduledBackups; run++)
        {
            if (run % 100 == 0) log.Progress($"scheduled backup {run + 1}");
            await OverwriteAsync(cluster, options.Changes);
            var started = TimeProvider.System.GetTimestamp();
            await CreateInProcessAsync(cluster);
            seconds.Add(TimeProvider.System.GetElapsedTime(started).TotalSeconds);
        }

        log.Cost("scheduled backups: median time", seconds.Order().ElementAt(seconds.Count / 2), "s");
        log.Cost("scheduled backups: longest time", seconds.Max(), "s");
        log.Cost("scheduled backups: size", (BackupBytes - size) / 1e6, "MB");
    }

    /// <summary>Saves the start of a process, which would take longer than a small backup.</summary>
    private async Task CreateInProcessAsync(LargeCluster cluster)
    {
        using var output = new MemoryStream();
        using var signals = new Cli.StopSignals();
        var terminal = new Cli.Terminal { Input = Stream.Null, Output = output, Error = Console.Error, Stop = signals };
        string[] arguments = ["backup", "create", _backups, "--json", "--server", string.Join(',', cluster.Servers.HttpAddresses)];
        var exitCode = await Cli.CliApplication.RunAsync(arguments, terminal);
        if (exitCode != Cli.ExitCode.Success || output.ToArray().AsSpan().IndexOf("parentId"u8) < 0)
            throw new InvalidOperationException("A backup has failed, or was not incremental.");
    }

    /// <summary>Takes the rows in turn, so that no change hides an earlier one. Their tokens are random nevertheless.</summary>
    private Task<Sweep> OverwriteAsync(LargeCluster cluster, int rows)
    {
        var (first, client) = (_overwritten, cluster.Client);
        _overwritten += rows;
        return cluster.SweepAsync(
            rows, PhaseLimit, number => client.OperateAsync(Mixed, lane: 0, (int)((first + number) % client.Count), isWrite: true));
    }

    private Task<LoadWindow> RunLoadAsync(LargeCluster cluster, LoadLength length) =>
        cluster.MeasureAsync("client load", cluster.Load.RunPacedAsync(Mixed, options.RequestsPerSecond, length, cluster.Stop));

    private async Task RestoreAsync(string phase, string[] choice, Expected? expected)
    {
        var launch = new NodeLaunch(Program: null, $"cluster.expect = {TargetNodes}") { Nodes = TargetNodes };
        var target = Path.Combine(folder, "target");
        if (Directory.Exists(target)) Directory.Delete(target, recursive: true);
        await using var servers = await AkkaKvServers.StartAsync(launch, target, stop);
        await servers.WaitUntilHealthyAsync(stop);
        PageCache.Evict(BackupFiles);

        log.Progress(phase);
        var command = await MeasuredCommand.RunAsync(servers, ["backup", "restore", _backups, .. choice], stop);
        var keys = command.Json.GetProperty("keys").GetInt64();
        Record(phase, command, (double)keys * options.ValueBytes);
        log.Cost($"{phase}: time spent verifying", command.Json.GetProperty("verifySeconds").GetDouble(), "s");
        log.Cost($"{phase}: disk reads of the CLI", command.ReadBytes / 1e6, "MB");
        log.Cost($"{phase}: disk writes of the nodes", servers.WrittenBytes / 1e6, "MB");
        log.Cost($"{phase}: peak memory of the largest node", servers.Running.Max(node => node.PeakMemoryBytes) / 1e6, "MB");
        if (keys != (expected?.Live ?? options.Rows)) log.Failure(phase, $"{keys} keys were restored, which is the wrong number.");
        if (expected is not null) await CompareAsync(servers, expected);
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

    /// <summary>The rate counts each live value once, however much the command transfers.</summary>
    private void Record(string phase, MeasuredCommand command, double liveBytes)
    {
        log.Cost($"{phase}: time", command.Seconds, "s");
        log.Rate($"{phase}: rate", liveBytes / 1e6 / command.Seconds, "MB/s");
        log.Cost($"{phase}: peak memory of the CLI", command.PeakMemoryBytes / 1e6, "MB");
    }

    /// <param name="Rows">All versions that were written.</param>
    /// <param name="Acknowledged">Each row's version when the last backup began.</param>
    /// <param name="Live">The number of rows that were not deleted.</param>
    /// <param name="FullId">The full backup.</param>
    private sealed record Expected(LargeRows Rows, int[] Acknowledged, int Live, string FullId);
}
