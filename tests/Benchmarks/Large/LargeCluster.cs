using System.Diagnostics;

namespace AkkaKv.Benchmarks;

/// <summary>A running cluster and its client, with the waits and measurements that several phases share.</summary>
internal sealed class LargeCluster : IAsyncDisposable
{
    /// <summary>The run fails if the disk has less free space than this.</summary>
    private const long MinimumFreeBytes = 1L << 30;

    /// <summary>Idle nodes write a little, such as their peers' progress.</summary>
    private const long IdleWriteBytes = 1 << 20;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly AkkaKvDriver _driver;
    private readonly LargeOptions _options;
    private readonly FigureLog _log;
    private readonly DriveInfo _drive;
    private readonly CancellationTokenSource _stop;

    private LargeCluster(AkkaKvServers servers, LargeSystem system, LargeOptions options, FigureLog log, int rows, CancellationToken stop)
    {
        (Servers, System, _options, _log) = (servers, system, options, log);
        _stop = CancellationTokenSource.CreateLinkedTokenSource(stop);
        _drive = new DriveInfo(servers.Nodes[0].Folder);
        _driver = new AkkaKvDriver(servers, clients: 1);
        Rows = new LargeRows(rows, options.ValueBytes, options.SpreadBytes);
        Client = new CheckedClient(_driver, Rows, Stop);
        Load = new Load(Client, servers);
        Api = new NodeApi(Stop);
    }

    public LargeSystem System { get; }

    public AkkaKvServers Servers { get; }

    public LargeRows Rows { get; }

    public CheckedClient Client { get; }

    public Load Load { get; }

    public NodeApi Api { get; }

    /// <summary>Canceled when the run is interrupted, or when a watched operation must be abandoned.</summary>
    public CancellationToken Stop => _stop.Token;

    /// <summary>The size of the loaded keys and values, for one replica.</summary>
    public double LiveBytes => (double)Client.Count * Rows.RowBytes;

    /// <summary>The size of the table files, for one replica.</summary>
    public double TableBytes => (double)Servers.Nodes.Sum(node => FileBytes(node, "*.sst")) / Servers.Replicas;

    /// <summary>The size of the data directories, for one replica.</summary>
    public double DirectoryBytes => (double)Servers.Nodes.Sum(node => FileBytes(node, "*")) / Servers.Replicas;

    /// <summary>The paths of all nodes' table files.</summary>
    public IEnumerable<string> Tables => Servers.Nodes.SelectMany(node => Files(node, "*.sst"));

    public IEnumerable<ServerProcess> Processes => Servers.Running;

    public static async Task<LargeCluster> StartAsync(
        LargeSystem system, string folder, LargeOptions options, FigureLog log, int rows, CancellationToken stop)
    {
        var servers = await AkkaKvServers.StartAsync(system.Launch, folder, stop);
        try
        {
            return new LargeCluster(servers, system, options, log, rows, stop);
        }
        catch
        {
            await servers.DisposeAsync();
            throw;
        }
    }

    /// <summary>The size of a node's files whose names match a pattern. Files may be deleted during the count.</summary>
    public static long FileBytes(NodeSlot node, string pattern) =>
        Files(node, pattern).Select(path => new FileInfo(path)).Sum(file => file.Exists ? file.Length : 0);

    public static string[] Files(NodeSlot node, string pattern) => Directory.Exists(node.DataDirectory)
        ? Directory.GetFiles(node.DataDirectory, pattern, new EnumerationOptions { RecurseSubdirectories = true })
        : [];

    public async Task<DiskCounters> CountersAsync()
    {
        var metrics = await Api.MetricsAsync(Servers.Nodes);
        return new DiskCounters(
            Servers.WrittenBytes, Processes.Sum(process => process.ReadBytes), Written("log"), Written("flush") + Written("compaction"));

        double Written(string part) => metrics.GetValueOrDefault($"akkakv_storage_{part}_written_bytes_total");
    }

    /// <summary>Polls until a condition holds. Returns false if the time limit is reached first.</summary>
    /// <exception cref="InvalidOperationException">A node exited, or the disk is nearly full.</exception>
    public async Task<bool> PollAsync(Func<Task<bool>> conditionAsync, TimeSpan limit, TimeSpan? interval = null)
    {
        var clock = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(interval ?? PollInterval);
        while (true)
        {
            CheckHealth();
            if (await conditionAsync())
                return true;
            if (clock.Elapsed >= limit)
                return false;
            await timer.WaitForNextTickAsync(Stop);
        }
    }

    /// <summary>Polls until a step is done, by default for <see cref="ServerGroup.StartLimit"/>, and fails otherwise.</summary>
    public async Task RequireAsync(string step, Func<Task<bool>> isDoneAsync, TimeSpan? limit = null)
    {
        if (!await PollAsync(isDoneAsync, limit ??= ServerGroup.StartLimit))
            throw new InvalidOperationException($"The cluster did not {step} within {limit}.");
    }

    /// <summary>Starts another node, and waits until it asks to join.</summary>
    public async Task<NodeSlot> StartWaitingNodeAsync()
    {
        var node = Servers.AddNode();
        _log.Progress($"starting {node.Name}");
        Servers.Start(node);
        await RequireAsync(
            $"find {node.Name}",
            async () => (await Api.GetAsync(Servers.Nodes[0], "cluster/plan")).GetProperty("waiting").GetArrayLength() > 0);
        return node;
    }

    /// <summary>Reads the first node's ring. This is cheaper than <c>cluster/moves</c>, which makes every node compile a report.</summary>
    public async Task<(int Members, int Partitions, int Moving)> RingAsync()
    {
        var ring = await Api.GetAsync(Servers.Nodes[0], "cluster/ring?form=short");
        return (ring.GetProperty("members").GetArrayLength(), ring.GetProperty("owners").GetArrayLength(),
            ring.GetProperty("next").GetPropertyCount());
    }

    /// <summary>Awaits an operation, and cancels it if a node exits or the disk is nearly full.</summary>
    /// <param name="operation">An operation that ends when <see cref="Stop"/> is canceled.</param>
    /// <param name="sample">Called several times a second meanwhile.</param>
    public async Task<T> WatchAsync<T>(Task<T> operation, Action? sample = null)
    {
        try
        {
            while (!operation.IsCompleted)
            {
                CheckHealth();
                sample?.Invoke();
                await ((Task)operation).WaitAsync(PollInterval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        catch
        {
            await _stop.CancelAsync();
            await ((Task)operation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }

        return await operation;
    }

    public Task<Sweep> SweepAsync(int count, TimeSpan limit, Func<int, ValueTask<string?>> operateAsync, Action? sample = null) =>
        WatchAsync(Sweep.RunAsync(count, _options.Concurrency, limit, operateAsync, Stop), sample);

    /// <summary>Awaits a workload, and records its failed operations.</summary>
    public async Task<LoadWindow> MeasureAsync(string name, Task<LoadResult> workload, Action? sample = null)
    {
        var result = await WatchAsync(workload, sample);
        if (result.Failures is { } failures)
            _log.Failure(name, failures);
        return result.Steady;
    }

    /// <summary>Waits until the nodes have stopped writing and compacting, and have no hints.</summary>
    /// <param name="includesDeferred">Whether to wait for the compactions that only start after a period without writes.</param>
    /// <returns>The time until the last write, and whether the time limit was reached first.</returns>
    public async Task<(double Seconds, bool IsPartial)> SettleAsync(bool includesDeferred = false)
    {
        var required = TimeSpan.FromSeconds(includesDeferred && !System.IsRelease ? _options.IdleSeconds : Math.Min(3, _options.Seconds));
        var clock = Stopwatch.StartNew();
        var (written, lastWrite) = (Servers.WrittenBytes, TimeSpan.Zero);
        var isSettled = await PollAsync(
            async () =>
            {
                if (Servers.WrittenBytes - written > IdleWriteBytes)
                    (written, lastWrite) = (Servers.WrittenBytes, clock.Elapsed);
                if (clock.Elapsed - lastWrite < required)
                    return false;
                var metrics = await Api.MetricsAsync(Servers.Nodes);
                return metrics.GetValueOrDefault("akkakv_hints_count") + metrics.GetValueOrDefault("akkakv_storage_compaction_active") == 0;
            },
            _options.LimitOf(LargePhase.Settle) + required);
        return (lastWrite.TotalSeconds, !isSettled);
    }

    /// <summary>Reads rows from all of their replicas, starting at a random row, until all are checked or the time is up.</summary>
    /// <param name="phase">The prefix of the figure's name.</param>
    /// <param name="isSettled">Whether the replicas have had time to converge, so that any difference is an error.</param>
    public Task VerifyAsync(string phase, bool isSettled) => VerifyAsync(phase, _options.LimitOf(LargePhase.Verify), _ => isSettled);

    /// <summary>The same check with another time limit, in which only the replicas of some rows must agree.</summary>
    public async Task VerifyAsync(string phase, TimeSpan limit, Func<int, bool> mustAgree)
    {
        var (count, first, wrong) = (Client.Count, Random.Shared.Next(Client.Count), 0);
        var sweep = await SweepAsync(count, limit, async number =>
        {
            var row = (first + number) % count;
            var failure = await Client.VerifyAsync(row, mustAgree(row));
            if (failure != CheckedClient.WrongValue)
                return failure;
            Interlocked.Increment(ref wrong);
            return null;
        });
        _log.Rate($"{phase}: rows verified on all replicas", sweep.Done - wrong, "rows", sweep.IsPartial);
        if (wrong > 0)
            _log.Failure(phase, $"{wrong} of {sweep.Done} rows were wrong or missing.");
    }

    /// <summary>Records the memory and open files of the node that uses the most.</summary>
    public void RecordResources(string phase)
    {
        _log.Cost($"{phase}: resident memory, largest node", Processes.Max(process => process.MemoryBytes) / 1e6, "MB");
        _log.Cost($"{phase}: peak resident memory so far", Processes.Max(process => process.PeakMemoryBytes) / 1e6, "MB");
        _log.Cost($"{phase}: open files, largest node", Processes.Max(process => process.OpenFiles), "files");
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            await _stop.CancelAsync();
            Api.Dispose();
            await _driver.DisposeAsync();
        }
        finally
        {
            await Servers.DisposeAsync();
            _stop.Dispose();
        }
    }

    private void CheckHealth()
    {
        Servers.CheckAlive();
        if (_drive.AvailableFreeSpace < MinimumFreeBytes)
            throw new InvalidOperationException("The disk has less than 1 GiB of free space. Use fewer rows or another --directory.");
    }
}
