namespace AkkaKv.Benchmarks;

/// <summary>
/// Measures how three nodes behave as their data outgrows memory: request rates, write and space amplification, listing, partition moves
/// and reclaiming space. One system runs at a time. A wrong or missing value fails the run, but does not end it.
/// </summary>
internal sealed class LargeSuite(LargeOptions options, LargeSystem system, FigureLog log, string folder, CancellationToken stop)
{
    private const string ExpiryTable = "expiry";
    private const string TtlTable = "steady TTL";

    /// <summary>The phase that is running, for failure messages.</summary>
    private LargePhase _phase;

    public static async Task<int> RunAsync(IReadOnlyList<string> args)
    {
        if (args.Contains("--help"))
        {
            Console.WriteLine(LargeOptions.Usage);
            return 0;
        }

        LargeOptions options;
        Report report;
        try
        {
            options = LargeOptions.Parse(args);
            CheckFreeSpace(options);
            report = new Report(HeadFor(options, args));
            // Fail now, not after the load, if the file cannot be written.
            if (options.JsonFile is { } file)
                report.WriteJson(file);
        }
        catch (Exception invalid) when (invalid is ArgumentException or IOException or UnauthorizedAccessException)
        {
            await Console.Error.WriteLineAsync(invalid.Message);
            return 2;
        }

        var root = SuiteRun.FolderIn(options.Directory);
        return await SuiteRun.RunAsync(report, root, options.JsonFile, async stop =>
        {
            foreach (var system in options.Systems)
                await new LargeSuite(options, system, new FigureLog(report, system.Name, options.JsonFile), root, stop).RunSystemAsync();
            if (options.MongoCacheGigabytes is not null)
                await MongoPhases.RunAsync(options, new FigureLog(report, MongoPhases.Name, options.JsonFile), root, stop);
        });
    }

    private static void CheckFreeSpace(LargeOptions options)
    {
        if (!Directory.Exists(options.Directory))
            throw new ArgumentException($"Directory {options.Directory} does not exist.");
        if (new DriveInfo(options.Directory).AvailableFreeSpace is var free && free < options.RequiredDiskBytes)
        {
            throw new ArgumentException(
                $"This run needs about {options.RequiredDiskBytes / 1e9:0.0} GB, but {options.Directory} has {free / 1e9:0.0} GB free. "
                + "Use fewer rows, fewer phases or another --directory.");
        }
    }

    private static ReportHead HeadFor(LargeOptions options, IReadOnlyList<string> args) => new(
        [.. options.Sizes.Select(size => size.Name), ExpiryTable, TtlTable],
        [
            .. options.Systems.OrderBy(system => system.IsRelease).Select(system => system.Name),
            .. options.MongoCacheGigabytes is null ? [] : new[] { MongoPhases.Name },
        ],
        Rounds: 1,
        new
        {
            arguments = args,
            options.Rows,
            options.ValueBytes,
            options.SpreadBytes,
            options.Seconds,
            options.Concurrency,
            options.ExpiryDelaySeconds,
            options.LimitSeconds,
        },
        HasRatios: options.Systems.Count > 1);

    private async Task RunSystemAsync()
    {
        if (options.LoadsFullSize)
            await WithClusterAsync(LargePhase.Load, options.Sizes[0].Name, options.Rows, GrowAsync);
        if (options.Runs(LargePhase.Expiry))
            await WithClusterAsync(LargePhase.Expiry, ExpiryTable, options.ExpiryRows, cluster => Reclaim(cluster).ExpiryAsync());
        if (options.Runs(LargePhase.Ttl))
            await WithClusterAsync(LargePhase.Ttl, TtlTable, options.TtlRows, cluster => Reclaim(cluster).SteadyTtlAsync());
    }

    private async Task GrowAsync(LargeCluster cluster)
    {
        var growth = new GrowthPhases(cluster, options, log);
        await growth.WarmUpAsync();
        foreach (var size in options.Sizes)
        {
            (log.Table, _phase) = (size.Name, LargePhase.Load);
            await growth.LoadAsync(size.Rows);
            await RunAsync(LargePhase.Read, growth.ReadAsync);
            await RunAsync(LargePhase.List, growth.ListAsync);
            await RunAsync(LargePhase.Overwrite, growth.OverwriteAsync);
            cluster.RecordResources("at this size");
        }

        var moves = new MovePhases(cluster, options, log);
        var faults = new FaultPhases(cluster, options, log);
        await RunAsync(LargePhase.Steady, growth.SteadyAsync);
        await RunAsync(LargePhase.Restart, growth.RestartAsync);
        await RunAsync(LargePhase.Outage, faults.OutageAsync);
        await RunAsync(LargePhase.Crash, faults.CrashAsync);
        await RunAsync(LargePhase.Join, moves.JoinAsync);
        await RunAsync(LargePhase.Rebuild, moves.RebuildAsync);
        await RunAsync(LargePhase.Compare, faults.CompareAsync);
        await RunAsync(LargePhase.Delete, Reclaim(cluster).DeleteAsync);
    }

    /// <summary>Runs a phase if it is selected. A failed HTTP request ends only that phase, because reloading is slow.</summary>
    private async Task RunAsync(LargePhase phase, Func<Task> runAsync)
    {
        if (!options.Runs(phase))
            return;
        _phase = phase;
        try
        {
            await runAsync();
        }
        catch (HttpRequestException failure)
        {
            log.Failure(LargeOptions.NameOf(phase), failure.Message);
        }
    }

    /// <summary>Starts an empty cluster, runs phases against it, and then stops it and deletes its data.</summary>
    private async Task WithClusterAsync(LargePhase first, string table, int rows, Func<LargeCluster, Task> runAsync)
    {
        (log.Table, _phase) = (table, first);
        log.Progress("starting the cluster");
        LargeCluster? cluster = null;
        try
        {
            var configured = first == LargePhase.Load ? system : system.WithExpiryDelay(options.ExpiryDelaySeconds);
            cluster = await LargeCluster.StartAsync(configured, folder, options, log, rows, stop);
            await runAsync(cluster);
        }
        catch (Exception failure) when (!stop.IsCancellationRequested)
        {
            log.Failure(LargeOptions.NameOf(_phase), failure is InvalidOperationException ? failure.Message : failure.ToString());
        }
        catch (Exception)
        {
            // Ctrl-C also reaches the nodes, so the interruption can first appear as any other error.
            throw new OperationCanceledException(stop);
        }
        finally
        {
            if (cluster is not null)
                await CloseAsync(cluster);
            if (Directory.Exists(folder))
                Directory.Delete(folder, recursive: true);
        }
    }

    private async Task CloseAsync(LargeCluster cluster)
    {
        await using (cluster)
        {
            foreach (var wrong in cluster.Client.WrongReads)
                log.Failure("value check", wrong);
            foreach (var (kind, count) in cluster.Client.Retries)
                log.Note($"{count} write attempts failed with {kind} and were retried.");
            foreach (var process in cluster.Processes)
                log.Progress(process.Tail());
        }
    }

    private ReclaimPhases Reclaim(LargeCluster cluster) => new(cluster, options, log);
}
