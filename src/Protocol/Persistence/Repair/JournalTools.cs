namespace AkkaKv.Protocol;

/// <summary>The operations on whole journals that the CLI runs. They throw <see cref="AkkaKvException"/> if the cluster fails.</summary>
/// <param name="store">The cluster.</param>
/// <param name="timeout">The timeout of each step, including its retries.</param>
/// <param name="time">The clock.</param>
internal sealed class JournalTools(IKeyValueStore store, TimeSpan timeout, TimeProvider time)
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    private RepairReport? _current;

    /// <summary>The report of the repair that is running; null before the first.</summary>
    public RepairReport? Current => Volatile.Read(ref _current);

    /// <summary>Repairs the journals under the given key prefixes.</summary>
    /// <exception cref="JournalInUseException">An application has written to an index where it lacked rows.</exception>
    public async Task<IReadOnlyList<RepairReport>> RepairAsync(
        IReadOnlyList<string> journals, RepairScope scope, CancellationToken cancellationToken)
    {
        var reports = new List<RepairReport>();
        foreach (var settings in journals.Select(SettingsOf))
        {
            var repair = new JournalRepair(RequestsOf(settings), settings, scope, journals, Guid.NewGuid);
            Volatile.Write(ref _current, repair.Report);
            await repair.RunAsync(time.GetUtcNow(), cancellationToken).ConfigureAwait(false);
            reports.Add(repair.Report);
        }

        return reports;
    }

    /// <summary>Excludes the <see cref="IntactLogs"/> from the keys that are to be loaded. Returns the keys.</summary>
    public async Task<LoadedKeys> SpareIntactLogsAsync(LoadedKeys keys, CancellationToken cancellationToken)
    {
        var scope = new RepairScope(RepairMode.Added) { Loaded = keys };
        var journals = keys.FindJournals();
        foreach (var settings in journals.Select(SettingsOf))
        {
            var logs = new IntactLogs(RequestsOf(settings), settings, scope, journals);
            foreach (var log in await logs.FindAsync(cancellationToken).ConfigureAwait(false)) keys.Spare(log);
        }

        return keys;
    }

    /// <summary>Passes the <see cref="LateDeletions"/> of an export's journals to <paramref name="append"/>.</summary>
    public async Task CompleteExportAsync(ExportedJournals exported, Action<byte[], byte[]> append, CancellationToken cancellationToken)
    {
        foreach (var settings in exported.FindJournals().Select(SettingsOf))
            await new LateDeletions(RequestsOf(settings), settings, exported, append).RunAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Trims the indexes of a journal, and returns the completed trim. Waits for a trim that is already running.</summary>
    public async Task<IndexTrim> TrimAsync(string keyPrefix, CancellationToken cancellationToken)
    {
        var settings = SettingsOf(keyPrefix);
        var requests = RequestsOf(settings);
        var trim = new IndexTrim(requests, settings);
        var lease = new TrimLease(requests, settings, Guid.NewGuid(), time.GetUtcNow);
        var started = requests.Begin(cancellationToken);
        while (!await trim.TryRunAsync(lease, TimeSpan.Zero, time.GetUtcNow, cancellationToken).ConfigureAwait(false))
        {
            // The lease of a process that has crashed would have expired by now.
            if (requests.Elapsed(started) > 2 * TrimLease.Duration)
                throw new AkkaKvException(new NotReady("another process is still trimming this journal"));
            await requests.WaitAsync(RequestTimeout, cancellationToken).ConfigureAwait(false);
        }

        return trim;
    }

    private PersistenceSettings SettingsOf(string keyPrefix) =>
        new() { KeyPrefix = keyPrefix, Timeout = timeout, RequestTimeout = RequestTimeout };

    private PersistenceRequests RequestsOf(PersistenceSettings settings) =>
        new(store, settings, new WriteIdSource(), time, Random.Shared.NextDouble);
}
