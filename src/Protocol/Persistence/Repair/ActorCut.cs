namespace AkkaKv.Protocol;

/// <summary>What a repair has found for an actor.</summary>
internal enum ActorOutcome
{
    /// <summary>Its log has no gap.</summary>
    Whole,

    /// <summary>Its log now ends before the first gap.</summary>
    Shortened,

    /// <summary>It recovers from a snapshot behind a gap, and the events before that snapshot count as deleted.</summary>
    FromSnapshot,

    /// <summary>It runs, but may lack acknowledged events, because it deleted them while its keys were copied.</summary>
    Incomplete,

    /// <summary>Closing the gap in its log would give up acknowledged events, so all of its rows were kept.</summary>
    Damaged,
}

/// <summary>A snapshot that an actor has not deleted.</summary>
internal readonly record struct SavedSnapshot(long SequenceNr, KeyOrigin Origin);

/// <summary>The keys of an actor, each of which may be from another moment.</summary>
/// <param name="Head">The head row; all zeros if there is none.</param>
/// <param name="HeadOrigin">Null if there is no head row.</param>
/// <param name="Rows">The rows with events, in ascending order.</param>
/// <param name="Snapshots">The snapshots whose rows exist.</param>
/// <param name="LatestListedSnapshot">The highest number in the index of snapshots, whether or not its row exists; 0 for none.</param>
internal sealed record ActorKeys(
    JournalHead Head, KeyOrigin? HeadOrigin, IReadOnlyList<EventRow> Rows, IReadOnlyList<SavedSnapshot> Snapshots,
    long LatestListedSnapshot);

/// <summary>The consistent part of an actor's keys. Pure.</summary>
/// <remarks>
/// <para>A backup has every row that was acknowledged before it began and not removed before it ended. So without deletions, the first gap
/// lies behind all those rows, and everything behind the gap can go.</para>
/// <para>Deletions during a backup that was listed in <see cref="RunningBackups"/> remove no row, and are undone here. During any other
/// copy, they can leave a gap in acknowledged rows, or be recorded without the snapshot on which they relied. The actor then continues
/// from the snapshot that preserves the most. The same applies to a local backup, which has some of the writes of an earlier deletion.
/// </para>
/// </remarks>
/// <param name="Outcome">What was found.</param>
/// <param name="Head">The head row to store.</param>
/// <param name="End">The highest sequence number. Later snapshots must be removed.</param>
/// <param name="Rows">The rows to keep. All others must be removed.</param>
internal sealed record ActorCut(ActorOutcome Outcome, JournalHead Head, long End, IReadOnlyList<EventRow> Rows)
{
    /// <summary>Keeps all keys as they are.</summary>
    public static ActorCut Unchanged(ActorKeys keys, ActorOutcome outcome) =>
        new(outcome, keys.Head, keys.Rows.Select(row => row.Last).Append(keys.Head.Highest).Max(), keys.Rows);

    /// <summary>True if a recovery finds no gap in the events that are not deleted, and no later row.</summary>
    public static bool IsWhole(ActorKeys keys)
    {
        var end = new RowRuns(keys.Rows).After(keys.Head.DeletedTo).End;
        return keys.Head.Highest <= end && keys.Rows.All(row => row.Last <= end);
    }

    public static ActorCut Of(ActorKeys keys, RepairScope scope)
    {
        var runs = new RowRuns(keys.Rows);
        var isHeadCopied = keys.HeadOrigin != KeyOrigin.Live;
        var undone = isHeadCopied && scope.Backup?.HoldId is { } backup ? keys.Head.Holds?.DeletedBefore(backup) : null;
        var run = runs.After(undone ?? keys.Head.DeletedTo);
        var outcome = ActorOutcome.Whole;

        var wereDeletionsHeld = scope.Backup is { HoldId: not null, IsLocal: false }
            && (keys.Head.Holds is not null || keys.Head.DeletedTo == 0);
        var mayHaveLostRows = !wereDeletionsHeld && (isHeadCopied || scope.Mode == RepairMode.Requested);
        if (mayHaveLostRows && LacksSnapshotForDeletion(keys, scope))
        {
            var earlier = BestEarlierRun(keys, runs, scope);
            if (earlier is null && scope.Mode != RepairMode.Requested) return Damaged(keys);
            if (earlier is null || !CoversAcknowledgedEvents(earlier, keys, scope)) outcome = ActorOutcome.Incomplete;
            run = earlier ?? run;
        }
        else if (keys.Snapshots.Where(snapshot => snapshot.SequenceNr > run.End).Max(snapshot => (long?)snapshot.SequenceNr) is { } later
            && NeedsLaterSnapshot(keys, run, scope, mayHaveLostRows))
        {
            run = runs.After(later);
            outcome = ActorOutcome.FromSnapshot;
        }

        if (!MayCutAt(run, keys, scope)) return Damaged(keys);
        if (outcome == ActorOutcome.Whole && mayHaveLostRows && scope is { Backup: null, Mode: RepairMode.Added } && SkipsEvents(keys, run))
            outcome = ActorOutcome.Incomplete;
        if (MayHaveOvertakenSnapshot(keys, scope) && !HasInitialState(keys, run)) outcome = ActorOutcome.Incomplete;

        var hasLaterKeys = keys.Head.Highest > run.End || OriginsBehind(run, keys).Any();
        if (outcome == ActorOutcome.Whole && hasLaterKeys) outcome = ActorOutcome.Shortened;
        return Keeping(run, keys.Head, outcome);
    }

    /// <summary>Records the last row in a copied head, so that a recovery fails at the gap instead of ending before it.</summary>
    private static ActorCut Damaged(ActorKeys keys)
    {
        var cut = Unchanged(keys, ActorOutcome.Damaged);
        if (keys.HeadOrigin is null or KeyOrigin.Live || IsWhole(keys)) return cut;
        var generation = keys.Rows.Select(row => row.Generation).Append(keys.Head.Generation).Max();
        return cut with { Head = keys.Head with { Highest = cut.End, Generation = generation } };
    }

    /// <summary>True if an actor that saves snapshots has none for its deleted events.</summary>
    /// <remarks>An export does not show whether the actor intended that, so the later events must stay.</remarks>
    private static bool SkipsEvents(ActorKeys keys, RowRun run) =>
        (keys.LatestListedSnapshot > 0 || keys.Snapshots.Count > 0)
        && run.DeletedTo > 0
        && keys.Snapshots.All(snapshot => snapshot.SequenceNr < run.DeletedTo);

    /// <summary>True if a deletion may have reached the data center of a local backup before the snapshot on which it relied.</summary>
    private static bool MayHaveOvertakenSnapshot(ActorKeys keys, RepairScope scope) =>
        scope.Backup is { IsLocal: true } && keys.HeadOrigin == KeyOrigin.Copied;

    /// <summary>True if a run begins with the first event, or if a snapshot has the effects of the events before it.</summary>
    private static bool HasInitialState(ActorKeys keys, RowRun run) =>
        run.DeletedTo == 0 || keys.Snapshots.Any(snapshot => snapshot.SequenceNr >= run.DeletedTo && snapshot.SequenceNr <= run.End);

    private static ActorCut Keeping(RowRun run, JournalHead head, ActorOutcome outcome)
    {
        // Rows that were removed once stay removed, unless their deletion is undone.
        var purgedTo = head.PurgedTo <= run.DeletedTo ? Math.Max(head.PurgedTo, run.First - 1) : run.First - 1;
        var rows = run.Rows.Where(row => row.Last > purgedTo).ToList();
        purgedTo = rows.Count > 0 ? rows[0].Number - 1 : run.End;

        // A search for the end of the log starts after Highest, so that must be the end of a row, and no later row may be removed.
        var recorded = rows.Where(row => row.Last <= Math.Max(head.Highest, run.DeletedTo)).ToList();
        var highest = recorded.Count > 0 ? recorded[^1].Last : purgedTo;
        var kept = head with { Highest = highest, DeletedTo = run.DeletedTo, PurgedTo = purgedTo };
        if (highest > head.Highest) kept = kept with { Generation = recorded.Select(row => row.Generation).Append(head.Generation).Max() };
        Invariant.Assert(kept.PurgedTo <= kept.DeletedTo && kept.DeletedTo <= run.End && kept.Highest <= run.End);
        return new ActorCut(outcome, kept, run.End, rows);
    }

    /// <summary>True if the actor seems to have deleted events after it saved a snapshot that the copy has missed.</summary>
    private static bool LacksSnapshotForDeletion(ActorKeys keys, RepairScope scope)
    {
        var deletedTo = keys.Head.DeletedTo;
        if (deletedTo == 0 || keys.Snapshots.Any(snapshot => snapshot.SequenceNr >= deletedTo)) return false;
        if (keys.LatestListedSnapshot >= deletedTo) return true;

        var usesSnapshots = keys.LatestListedSnapshot > 0 || keys.Snapshots.Count > 0;
        var hasRemovedRows = keys.Rows.Any(row => row.Number <= keys.Head.PurgedTo && row.Origin != KeyOrigin.Live);
        var wasWrittenMeanwhile = scope.Backup is not null && keys.HeadOrigin == KeyOrigin.Copied;
        var wasBeingRemoved = keys.Rows.Any(row => row.Last <= deletedTo && row.Origin != KeyOrigin.Live);
        if (usesSnapshots) return hasRemovedRows || wasBeingRemoved || wasWrittenMeanwhile;
        // Without any snapshot, the deletion can be undone only as a whole.
        return (hasRemovedRows || MayHaveOvertakenSnapshot(keys, scope)) && new RowRuns(keys.Rows).After(0).End >= deletedTo;
    }

    /// <summary>The longest log that starts at the first event or at a snapshot; null if there is none that may be used.</summary>
    private static RowRun? BestEarlierRun(ActorKeys keys, RowRuns runs, RepairScope scope)
    {
        var candidates = keys.Snapshots.Select(snapshot => runs.After(snapshot.SequenceNr)).ToList();
        if (runs.After(0) is { End: > 0 } whole) candidates.Add(whole);
        return candidates.Where(run => MayCutAt(run, keys, scope)).OrderBy(run => run.End).ThenBy(run => run.DeletedTo).LastOrDefault();
    }

    private static bool CoversAcknowledgedEvents(RowRun run, ActorKeys keys, RepairScope scope) =>
        run.End >= keys.Head.DeletedTo || (scope.Backup is not null && run.Rows is [.., { Origin: KeyOrigin.Copied }]);

    /// <summary>True if the gap after a run may be in acknowledged events, whose effects only a later snapshot has.</summary>
    private static bool NeedsLaterSnapshot(ActorKeys keys, RowRun run, RepairScope scope, bool mayHaveLostRows)
    {
        if (mayHaveLostRows && (keys.Head.DeletedTo > 0 || run.Rows.Count == 0)) return true;
        var acknowledged = scope.Mode == RepairMode.Requested ? KeyOrigin.Live : KeyOrigin.BeforeBackup;
        return OriginsBehind(run, keys).Contains(acknowledged);
    }

    private static bool MayCutAt(RowRun run, ActorKeys keys, RepairScope scope)
    {
        if (scope.Mode == RepairMode.Requested) return true;
        if (keys.Head.Highest > run.End && keys.HeadOrigin != KeyOrigin.Copied) return false;
        var hidesLiveRows = keys.Rows.Any(row => row.Origin == KeyOrigin.Live && row.Last > keys.Head.DeletedTo && row.Number < run.First);
        return !hidesLiveRows && OriginsBehind(run, keys).All(origin => origin == KeyOrigin.Copied);
    }

    private static IEnumerable<KeyOrigin> OriginsBehind(RowRun run, ActorKeys keys) =>
        keys.Rows.Where(row => row.Last > run.End).Select(row => row.Origin)
            .Concat(keys.Snapshots.Where(snapshot => snapshot.SequenceNr > run.End).Select(snapshot => snapshot.Origin));
}
