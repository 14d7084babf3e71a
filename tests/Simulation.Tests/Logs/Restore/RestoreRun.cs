using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>One run: actors write, save snapshots and delete events during a backup, which is then restored, and the actors continue.</summary>
internal sealed class RestoreRun
{
    /// <summary>Some IDs are prefixes of others, so that their keys interleave.</summary>
    private static readonly string[] Ids = ["a", "a/1", "a/2/x", "b", "journal/c", "d"];

    private readonly JournalWorld _world;
    private readonly Chance _chance;
    private readonly HistoryStore _source;
    private readonly bool _holdsDeletions;
    private readonly bool _readsAll;
    private readonly Dictionary<string, Actor> _actors = Ids.ToDictionary(id => id, id => new Actor(id));
    private readonly Dictionary<string, int> _coverage = [];
    private bool _isStopping;

    /// <param name="seed">The seed.</param>
    /// <param name="holdsDeletions">False to take the backup as an earlier release does.</param>
    public RestoreRun(int seed, bool holdsDeletions)
    {
        _readsAll = seed % 2 == 0;
        _world = new JournalWorld(seed) { Settings = LogSeeds.Settings with { AllEvents = _readsAll, Snapshots = 3 } };
        _chance = _world.Chance;
        _source = _world.NewCluster();
        _holdsDeletions = holdsDeletions;
    }

    /// <summary>True if some actors delete their events after each snapshot.</summary>
    public bool Deletes { get; init; } = true;

    /// <summary>True to copy the journal as an export does, which ends with the <see cref="LateDeletions"/>.</summary>
    public bool IsExport { get; init; }

    /// <summary>True to take the backup in a data center that lags, so that it has only some of the writes before its hold.</summary>
    public bool IsLocal { get; init; }

    /// <summary>A planted bug: the restore of a local backup relies on its hold for all deletions.</summary>
    public bool TrustsLocalHold { get; init; }

    /// <summary>A planted bug: the backup says that it holds deletions, but does not list itself.</summary>
    public bool ForgetsHold { get; init; }

    /// <summary>A planted bug: the export omits the head rows of its late deletions.</summary>
    public bool ForgetsLateHeads { get; init; }

    public IReadOnlyDictionary<string, int> Run()
    {
        _world.Run(RunAsync);
        return _coverage;
    }

    private void Cover(string what, long times = 1) => _coverage[what] = _coverage.GetValueOrDefault(what) + (int)times;

    private async Task RunAsync()
    {
        var application = RunApplicationAsync();
        await _world.PassAsync(_chance.Between(4_000, 8_000)).ConfigureAwait(false);
        var projected = await _world.NewProcess(_source).QueryAsync(_readsAll, 0, Ids).ConfigureAwait(false);
        await _world.PassAsync(_chance.Between(0, 1_000)).ConfigureAwait(false);
        foreach (var actor in _actors.Values) actor.BeginBackup();
        var lag = IsLocal ? _chance.Between(1, 1_000) : 0;
        var duration = _chance.Between(100, IsLocal ? 1_000 : 8_000);
        var backup = await _world.BackUpAsync(_source, duration, _holdsDeletions && !ForgetsHold, lag).ConfigureAwait(false);
        if (TrustsLocalHold) backup = backup with { Origin = backup.Origin! with { IsLocal = false } };
        if (ForgetsHold) backup = backup with { Origin = backup.Origin! with { HoldId = 1 } };
        if (IsExport) backup = await CompleteExportAsync(backup).ConfigureAwait(false);
        await _world.PassAsync(_chance.Between(0, 3_000)).ConfigureAwait(false);
        _isStopping = true;
        await application.ConfigureAwait(false);
        var lastOffset = (await _world.NewProcess(_source).QueryAsync(_readsAll, 0, Ids).ConfigureAwait(false)).LastOrDefault().Offset;

        var (target, report) = await RestoreAsync(backup).ConfigureAwait(false);
        foreach (var outcome in Enum.GetValues<ActorOutcome>()) Cover(outcome.ToString(), report[outcome].Count);
        Cover("rolled back", report.RolledBack.Count);
        var reported = report[ActorOutcome.Damaged].Examples.Concat(report[ActorOutcome.Incomplete].Examples).ToList();
        if (reported.Count > 0 && (IsExact || IsExport))
            throw new SimulationFault($"The restore reports {reported[0]} as damaged or incomplete.");
        if (reported.Count == 0) await CheckAsync(target, projected, lastOffset).ConfigureAwait(false);
    }

    private async Task<JournalBackup> CompleteExportAsync(JournalBackup copy)
    {
        var exported = new ExportedJournals(exportPrefix: "");
        foreach (var (key, versions) in copy.Keys)
        {
            foreach (var version in versions) exported.Add(Encoding.UTF8.GetBytes(key), version.Value);
        }

        using var process = _world.NewProcess(_source);
        var late = _world.NewCluster();
        await new LateDeletions(process.Requests, process.Settings, exported, Append).RunAsync(default).ConfigureAwait(false);
        foreach (var key in late.Keys) copy.Keys[key] = late.VersionsOf(key);
        return copy with { Origin = null };

        void Append(byte[] key, byte[] value)
        {
            var isHead = LogKey.IsHead(key);
            if (isHead && ForgetsLateHeads) return;
            Cover(isHead ? "late head" : "late snapshot");
            late.Put(Encoding.UTF8.GetString(key), value);
        }
    }

    /// <summary>True if the backup has everything that was acknowledged before it began.</summary>
    private bool IsExact => (_holdsDeletions && !IsLocal) || !Deletes;

    private async Task<(HistoryStore Target, RepairReport Report)> RestoreAsync(JournalBackup backup)
    {
        var kind = IsExport ? RestoreKind.IntoEmpty : _chance.OneOf(Enum.GetValues<RestoreKind>());
        var target = kind == RestoreKind.IntoEmpty ? _world.NewCluster() : _source;
        var isDeleted = kind == RestoreKind.MissingOnly && _chance.Of(0.5);
        foreach (var key in isDeleted ? target.Keys.ToList() : []) target.Remove(key);
        Cover(isDeleted ? "missing after a deletion" : kind.ToString());

        var requests = !IsExport && _chance.Of(0.5) ? _chance.Between(1, 400) : int.MaxValue;
        if (await _world.RestoreAsync(backup, target, kind, requests).ConfigureAwait(false) is { } report) return (target, report);
        Cover("interrupted");
        var again = kind == RestoreKind.IntoEmpty ? RestoreKind.Overwrite : kind;
        return (target, (await _world.RestoreAsync(backup, target, again).ConfigureAwait(false))!);
    }

    private async Task CheckAsync(HistoryStore target, List<FoundEvent> projected, long lastOffset)
    {
        using var process = _world.NewProcess(target);
        // Queries come first, because a reader that abandoned rows would make the writers fail.
        var resumed = await process.QueryAsync(_readsAll, projected.LastOrDefault().Offset, Ids).ConfigureAwait(false);
        projected.AddRange(resumed);
        var states = new Dictionary<string, List<string>>();
        var added = new List<string>();
        foreach (var actor in _actors.Values)
        {
            var state = states[actor.Id] = await process.RecoverAsync(actor.Id).ConfigureAwait(false);
            if (!state.SequenceEqual(actor.State.Take(state.Count))) throw new SimulationFault($"{actor.Id} recovers other events.");
            if ((IsExact || IsExport || !actor.Deletes) && state.Count < actor.AcknowledgedBeforeBackup)
                throw new SimulationFault($"{actor.Id} recovers {state.Count} of {actor.AcknowledgedBeforeBackup} acknowledged events.");
            var recovered = state.Count;
            // Only the removal of its rows has arrived, so a projection is ahead of the actor.
            if (IsLocal && recovered < actor.AcknowledgedBeforeBackup) projected.RemoveAll(found => found.PersistenceId == actor.Id);
            while (state.Count < actor.State.Count + 3) await process.PersistAsync(actor.Id, state).ConfigureAwait(false);
            added.AddRange(state.Skip(recovered).Select(name => $"{actor.Id} {name}"));
            if (!state.SequenceEqual(await _world.NewProcess(target).RecoverAsync(actor.Id).ConfigureAwait(false)))
                throw new SimulationFault($"{actor.Id} recovers other events after it has continued.");
        }

        projected.AddRange(await process.QueryAsync(_readsAll, projected.LastOrDefault().Offset, Ids).ConfigureAwait(false));
        foreach (var actor in _actors.Values) CheckProjection(actor, states[actor.Id], projected);
        var external = await process.QueryAsync(_readsAll, lastOffset, Ids).ConfigureAwait(false);
        if (added.Except(external.Select(found => $"{found.PersistenceId} {found.Event.Manifest}")).FirstOrDefault() is { } skipped)
            throw new SimulationFault($"A consumer whose offset is later than the backup skips the new event {skipped}.");
    }

    private void CheckProjection(Actor actor, List<string> state, List<FoundEvent> projected)
    {
        var events = projected.Where(found => found.PersistenceId == actor.Id).Select(found => found.Event).ToList();
        var numbers = events.ConvertAll(one => (int)one.SequenceNr);
        if (numbers.Zip(numbers.Skip(1)).Any(pair => pair.First >= pair.Second))
            throw new SimulationFault($"The projection has events of {actor.Id} twice or out of order: {string.Join(' ', numbers)}.");
        if (IsExact && events.Exists(one => state[(int)one.SequenceNr - 1] != one.Manifest))
            throw new SimulationFault($"The projection has an event that {actor.Id} does not.");

        // A log that the restore has kept keeps its later deletions too.
        var isKept = _coverage.ContainsKey(nameof(RestoreKind.MissingOnly));
        var deleted = IsExact && !isKept ? actor.DeletedBeforeBackup : actor.Deleted;
        if (!IsExact && actor.Deletes) deleted = actor.State.Count;
        if (Enumerable.Range(1, state.Count).Where(number => number > deleted).Except(numbers).FirstOrDefault() is > 0 and var missed)
            throw new SimulationFault($"The projection skips event {missed} of {actor.Id}.");
    }

    private async Task RunApplicationAsync()
    {
        foreach (var actor in _actors.Values) actor.Deletes = Deletes && _chance.Of(0.5);
        // The first deletion of some actors then falls into the export or the lag.
        foreach (var actor in _actors.Values.Where(_ => IsExport || IsLocal)) actor.FirstSnapshotAt = _chance.Between(0, 12_000_000);
        while (!_isStopping)
        {
            // A process without the index of all events leaves events to backfill.
            using var process = _world.NewProcess(_source, _readsAll && _chance.Of(0.7));
            var until = _world.Events.Now + _chance.Between(1_000_000, 6_000_000);
            await Task.WhenAll(_actors.Values.Select(actor => ActAsync(process, actor, until))).ConfigureAwait(false);
        }
    }

    private async Task ActAsync(JournalProcess process, Actor actor, long until)
    {
        if (!actor.State.SequenceEqual(await process.RecoverAsync(actor.Id).ConfigureAwait(false)))
            throw new SimulationFault($"{actor.Id} recovers other events in the original cluster.");
        while (!_isStopping && _world.Events.Now < until)
        {
            await _world.PassAsync(_chance.Between(0, 200)).ConfigureAwait(false);
            await process.PersistAsync(actor.Id, actor.State).ConfigureAwait(false);
            var isFirst = actor.Acknowledged == 0;
            actor.Acknowledged = actor.State.Count;
            if (_world.Events.Now < actor.FirstSnapshotAt || (!isFirst && !_chance.Of(0.3))) continue;
            await process.SaveSnapshotAsync(actor.Id, actor.State).ConfigureAwait(false);
            if (!actor.Deletes) continue;
            actor.Deleted = actor.State.Count;
            await process.DeleteBeforeSnapshotAsync(actor.Id, actor.Deleted).ConfigureAwait(false);
        }
    }

    /// <summary>What an actor has done in the original cluster.</summary>
    private sealed class Actor(string id)
    {
        public string Id => id;

        public List<string> State { get; } = [];

        public bool Deletes { get; set; }

        /// <summary>The simulated time before which the actor saves no snapshot.</summary>
        public long FirstSnapshotAt { get; set; }

        public int Acknowledged { get; set; }

        /// <summary>The last event whose deletion has begun.</summary>
        public int Deleted { get; set; }

        public int AcknowledgedBeforeBackup { get; private set; }

        public int DeletedBeforeBackup { get; private set; }

        public void BeginBackup()
        {
            AcknowledgedBeforeBackup = Acknowledged;
            DeletedBeforeBackup = Deleted;
        }
    }
}
