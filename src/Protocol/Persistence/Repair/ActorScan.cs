namespace AkkaKv.Protocol;

/// <summary>Reads the events and snapshots of one actor, and applies an <see cref="ActorCut"/> to them. Each instance runs once.</summary>
internal sealed class ActorScan
{
    private readonly ListedActor _actor;
    private readonly PersistenceRequests _requests;
    private readonly LogScan _events;
    private readonly SnapshotScan _snapshots;
    private readonly List<EventRow> _rows = [];

    public ActorScan(ListedActor actor, PersistenceRequests requests, PersistenceSettings settings, RepairScope scope)
    {
        _actor = actor;
        _requests = requests;
        IsIncluded = actor.Logs.Any(scope.Includes);
        IsReplaced = IsIncluded && scope.Replaces(actor.Events);
        _events = new LogScan(actor.Events, requests, settings, scope, IsReplaced);
        _snapshots = new SnapshotScan(actor.Snapshots, requests, scope, IsIncluded && scope.Replaces(actor.Snapshots));
    }

    /// <summary>True if the repair may change the actor's events and snapshots.</summary>
    public bool IsIncluded { get; }

    /// <summary>True if the actor returns to the state of the backup.</summary>
    public bool IsReplaced { get; }

    /// <summary>True if the actor has rows that the backup lacks, and that the restore therefore removes.</summary>
    public bool HasSurplusRows => _events.Surplus.Count > 0;

    /// <summary>Returns null if the actor has deleted events meanwhile, so that it is running and the result would be torn.</summary>
    /// <exception cref="InvalidDataException">A key holds something other than a row.</exception>
    public async Task<ActorKeys?> ReadAsync(CancellationToken cancellationToken)
    {
        // In this order, a running actor has every snapshot that its head relies on, and every row that its snapshots cover.
        await _events.ReadHeadAsync(cancellationToken).ConfigureAwait(false);
        await _snapshots.ReadAsync(cancellationToken).ConfigureAwait(false);
        await foreach (var row in _events.ReadRowsAsync(cancellationToken).ConfigureAwait(false)) _rows.Add(EventRow.Of(row));

        var head = await _events.Rows.ReadHeadAsync(_actor.Id, _requests.Begin(cancellationToken)).ConfigureAwait(false);
        if (head.DeletedTo != _events.StoredHead.DeletedTo) return null;
        return new ActorKeys(_events.Head, _events.HeadOrigin, _rows, _snapshots.Saved, _snapshots.LatestListed);
    }

    /// <summary>Makes the index of snapshots list all of them.</summary>
    public Task KeepSnapshotsAsync(CancellationToken cancellationToken) => _snapshots.KeepUpToAsync(long.MaxValue, cancellationToken);

    public Task WriteHeadAsync(JournalHead head, CancellationToken cancellationToken) => _events.WriteHeadAsync(head, cancellationToken);

    /// <summary>In this order, a repeated repair reaches the same result after an interruption.</summary>
    public async Task ApplyAsync(ActorCut cut, CancellationToken cancellationToken)
    {
        Invariant.Assert(IsIncluded && cut.Outcome != ActorOutcome.Damaged);
        // A claim to the next row belongs to the protocol. Any other would make the actor's writer fail when it gets there.
        await _events.RemoveAsync(_events.Claimed.Where(number => number != cut.End + 1), cancellationToken).ConfigureAwait(false);
        await _snapshots.KeepUpToAsync(cut.End, cancellationToken).ConfigureAwait(false);
        await _events.WriteHeadAsync(cut.Head, cancellationToken).ConfigureAwait(false);
        await _snapshots.UnlistAfterAsync(cut.End, cancellationToken).ConfigureAwait(false);
        var dropped = _rows.Select(row => row.Number).Except(cut.Rows.Select(row => row.Number));
        await _events.RemoveAsync([.. dropped, .. _events.Surplus], cancellationToken).ConfigureAwait(false);
    }
}
