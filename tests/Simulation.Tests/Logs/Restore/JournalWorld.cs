using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Protocol.PersistenceWire;
using Google.Protobuf;

namespace AkkaKv.Simulation.Tests;

/// <summary>A copy of a journal. An export has no origin.</summary>
internal sealed record JournalBackup(Dictionary<string, StoredVersion[]> Keys, RestoredBackup? Origin);

/// <summary>How a backup is loaded into a cluster.</summary>
internal enum RestoreKind
{
    IntoEmpty,
    Overwrite,
    MissingOnly,
}

/// <summary>Simulated time, and the operator's procedures on the journal of a <see cref="HistoryStore"/>.</summary>
internal sealed class JournalWorld(int seed)
{
    private static readonly string BackupsKey = Encoding.UTF8.GetString(RunningBackups.Key);

    public EventQueue Events { get; } = new();

    public Chance Chance { get; } = new(seed);

    public PersistenceSettings Settings { get; init; } = LogSeeds.Settings;

    public HistoryStore NewCluster() => new(Events, Chance);

    public JournalProcess NewProcess(IKeyValueStore store, bool? allEvents = null) =>
        new(store, Settings with { AllEvents = allEvents ?? Settings.AllEvents }, Events, Chance);

    public Task PassAsync(int milliseconds) => new SimTime(Events).PassAsync(milliseconds * 1000L);

    /// <summary>Runs an asynchronous scenario to its end.</summary>
    public void Run(Func<Task> scenario) => LogSeeds.InOrder(() =>
    {
        var running = scenario();
        while (!running.IsCompleted)
        {
            if (!Events.Step()) throw new SimulationFault("The scenario waits for something that never happens.");
        }

        running.GetAwaiter().GetResult();
        return true;
    });

    /// <param name="cluster">The cluster.</param>
    /// <param name="milliseconds">How long the backup takes.</param>
    /// <param name="holdsDeletions">False for a backup of an earlier release.</param>
    /// <param name="lagMilliseconds">For a local backup, the time before it whose writes may not have arrived.</param>
    public async Task<JournalBackup> BackUpAsync(HistoryStore cluster, int milliseconds, bool holdsDeletions = true, int lagMilliseconds = 0)
    {
        var start = Events.Now;
        var origin = new RestoredBackup(cluster.Now, holdsDeletions ? start + 1 : null) { IsLocal = lagMilliseconds > 0 };
        if (origin.IsLocal) await PassAsync(lagMilliseconds).ConfigureAwait(false);
        if (origin.HoldId is { } id) cluster.Put(BackupsKey, new BackupList { Backups = { new ListedBackup { Id = id } } }.ToByteArray());
        await PassAsync(milliseconds).ConfigureAwait(false);
        cluster.Remove(BackupsKey);
        return new JournalBackup(cluster.CopySince(start), origin);
    }

    /// <param name="backup">The backup.</param>
    /// <param name="cluster">The target.</param>
    /// <param name="kind">The restore's mode.</param>
    /// <param name="requests">The number of requests after which the repair is killed.</param>
    /// <returns>Null if the repair was killed.</returns>
    public async Task<RepairReport?> RestoreAsync(JournalBackup backup, HistoryStore cluster, RestoreKind kind, int requests = int.MaxValue)
    {
        var loaded = new LoadedKeys(hasOtherKeys: kind != RestoreKind.IntoEmpty);
        foreach (var (key, versions) in backup.Keys)
        {
            foreach (var version in versions) loaded.Add(Encoding.UTF8.GetBytes(key), version.Value);
        }

        var scope = new RepairScope(kind == RestoreKind.Overwrite ? RepairMode.Replaced : RepairMode.Added)
        {
            Loaded = loaded,
            Backup = backup.Origin,
        };
        if (kind == RestoreKind.MissingOnly)
        {
            var intact = new IntactLogs(NewProcess(cluster).Requests, Settings, scope, []);
            foreach (var log in await intact.FindAsync(default).ConfigureAwait(false)) loaded.Spare(log);
        }

        foreach (var (key, versions) in backup.Keys.Where(key => !loaded.IsSpared(Encoding.UTF8.GetBytes(key.Key))))
        {
            if (kind != RestoreKind.MissingOnly || cluster.VersionsOf(key).Length == 0) cluster.Load(key, versions);
        }

        return await RepairAsync(cluster, scope, requests).ConfigureAwait(false);
    }

    /// <returns>Null if the repair was killed.</returns>
    public async Task<RepairReport?> RepairAsync(HistoryStore cluster, RepairScope scope, int requests = int.MaxValue)
    {
        var store = new CrashingStore(cluster, requests);
        var repair = new JournalRepair(NewProcess(store).Requests, Settings, scope, [], Chance.Guid);
        var running = repair.RunAsync(cluster.Now, default);
        if (await Task.WhenAny(running, store.Death).ConfigureAwait(false) != running)
        {
            // Requests that were in flight still arrive.
            await PassAsync(100).ConfigureAwait(false);
            return null;
        }

        await running.ConfigureAwait(false);
        return repair.Report;
    }
}
