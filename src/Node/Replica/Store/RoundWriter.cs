using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// Fills a <see cref="CommitRound"/>: dequeues pending writes, looks up their rows in groups, and applies the writes in arrival order.
/// </summary>
/// <remarks>
/// Grouping the lookups overlaps their CPU cache misses. This class never reads from disk: if a row may be on disk, it parks the write and
/// requests the row. It also parks a write that needs a new dot epoch or a higher floor, before it changes anything. Not thread-safe.
/// </remarks>
/// <param name="engine">The store. Uncommitted rows are not visible in it; they are in their rounds.</param>
/// <param name="cache">The store's row cache.</param>
/// <param name="merge">Applies a write to a record.</param>
/// <param name="pending">The write queue.</param>
/// <param name="port">Sends responses that need no commit, and fetches rows from disk.</param>
/// <param name="time">The clock, for deadlines.</param>
/// <param name="fence">Rejects writes that were routed by a stale ring.</param>
/// <param name="watch">Tracks writes to a range that is about to be dropped.</param>
/// <param name="parkUntilWritten">Parks a write, runs a metadata write on another thread, and then queues the write again.</param>
internal sealed class RoundWriter(
    IStorageEngine engine, RowCache cache, RecordMerge merge, PendingWrites pending, IStorePort port, TimeProvider time, RingFence fence,
    RangeWriteTracker watch, Action<PendingWrite, Action> parkUntilWritten)
{
    /// <summary>The number of rows looked up together. It is small because rows can be large.</summary>
    private const int GroupLimit = 16;

    /// <summary>Each write rebuilds its key's whole record. One key with siblings may rebuild about this much in a round.</summary>
    private const int KeyShareBytes = 128 * 1024;

    private static readonly ReplicaStored Stored = new();

    /// <summary>Each write has the digest of its row if the store has confirmed that the write directly follows it.</summary>
    private readonly List<(PendingWrite Write, RoundRow Row, RowDigest? Predecessor)> _group = new(GroupLimit);

    /// <summary>The positions in the group of the writes whose rows neither round has.</summary>
    private readonly List<int> _toLookUp = new(GroupLimit);
    private readonly OverwriteHistory _replaced = new(time);
    private CommitRound? _committing;
    private long _now;

    /// <summary>True from the detection of a lost dot until another thread has closed the epochs. No dot is assigned meanwhile.</summary>
    private volatile bool _isClosingEpochs;

    /// <summary>Stores hints; null if this replica keeps none.</summary>
    public HintStore? Hints { get; set; }

    /// <summary>Knows which keys are watched; null if this replica publishes no changes.</summary>
    public IChangeSink? Changes { get; set; }

    public TransactionRows? TransactionRows { get; set; }

    /// <summary>Knows the field indexes until the store has a ring; null for none.</summary>
    public KeyIndex? Keys { get; set; }

    /// <summary>The members that are short of disk space; null to accept writes until the disk is full.</summary>
    public MemberSpace? Space { get; set; }

    /// <summary>A test hook; null in production.</summary>
    public IStoreObserver? Observer { get; set; }

    /// <summary>Applies writes until the queue is empty or the round is full.</summary>
    /// <param name="round">The round.</param>
    /// <param name="before">The round that is being committed, if any. Its rows are not visible in the store yet.</param>
    public void Fill(CommitRound round, CommitRound? before)
    {
        _now = Monotonic.Milliseconds(time);
        _committing = before;
        round.Indexes = fence.Ring?.StoredIndexes ?? Keys?.Declared ?? [];
        while (!round.IsFull && TakeGroup(round))
        {
            LookUpNew(round);
            foreach (ref var next in CollectionsMarshal.AsSpan(_group)) Apply(round, next.Write, next.Row, next.Predecessor);
        }

        pending.ParkFollowers();
        _group.Clear();
        _toLookUp.Clear();
        _committing = null;
        // Discard rows that only rejected writes looked up.
        if (round.IsEmpty) round.Clear();
    }

    /// <summary>Dequeues the next group of writes and pairs them with their rows; false if the queue is empty.</summary>
    private bool TakeGroup(CommitRound round)
    {
        _group.Clear();
        _toLookUp.Clear();
        while (_group.Count < GroupLimit && pending.TryTake(out var write))
        {
            // A write with a fetched row is the oldest for its key. Any other write must queue behind a parked write to its key.
            if (write.Fetched is null && pending.TryParkBehind(write)) continue;
            var row = round.GetOrAddRow(write.Row, _committing, out var isNew);
            if (write.Fetched is { } fetched) row.Set(fetched);
            else if (isNew) _toLookUp.Add(_group.Count);
            _group.Add((write, row, null));
        }

        return _group.Count > 0;
    }

    private void LookUpNew(CommitRound round)
    {
        var group = CollectionsMarshal.AsSpan(_group);
        foreach (var position in _toLookUp) cache.PrefetchEntry(group[position].Row.Id.Token);
        var missed = 0;
        for (var i = 0; i < _toLookUp.Count; i++)
        {
            ref var next = ref group[_toLookUp[i]];
            if (round.TryLoad(next.Row, cache)) continue;
            if (next.Write.Work.Request is ReplicaStore { OmitsValues: false } store && store.HintFor == default
                && !round.IsIndexed(store.Key.Span))
                next.Predecessor = StoredDigests.ConfirmPredecessor(engine, next.Row.Key.Span, store);
            if (next.Predecessor is null) _toLookUp[missed++] = _toLookUp[i];
        }

        if (missed == 0) return;
        var keys = new KeyBuffer();
        var rows = new RowBuffer();
        for (var i = 0; i < missed; i++) keys[i] = group[_toLookUp[i]].Row.Key;
        try
        {
            engine.TryGetFromMemory(keys[..missed], rows);
        }
        catch (Exception)
        {
            // The exception does not identify the failing row, so each write looks up its own row in EnsureLoaded.
            return;
        }

        for (var i = 0; i < missed; i++) round.Load(group[_toLookUp[i]].Row, rows[i]);
    }

    private void Apply(CommitRound round, in PendingWrite write, RoundRow row, RowDigest? predecessor)
    {
        try
        {
            if (write.Work.Request is StoreBarrier or TrackRangeRequest)
            {
                // Every earlier write is either in this round or in a batch that becomes durable before it.
                round.ReplyAfterCommit(write, Stored);
                return;
            }

            if (fence.Refusal(write.Work.Request, write.Work.RingEpoch) is { } refusal)
            {
                ReplyNow(write, refusal);
                return;
            }

            watch.Note(row.Key.Span);
            if (pending.TryParkBehind(write) || TryRemoveHintWithoutRow(round, write)) return;
            if (predecessor is { } stored && TryOverwriteUnread(round, write, row, stored)) return;
            if (!EnsureLoaded(round, write, row) || DeferIfHot(round, write, row)) return;

            // Only new writes expire here. A replicated record is stored even if it is late, or a hint would have to deliver it again.
            if (_now >= write.Work.Deadline && write.Work.Request is AssignDotRequest)
                ReplyNow(write, new ReplicaRefusal(RefusalReason.Expired, "the request's deadline has passed"));
            else if (Space is { IsAnyShort: true } && SpaceRules.Rejects(Space, fence.Ring, write.Work.Request, row))
                ReplyNow(write, SpaceRules.Refusal);
            else if (write.Work.Request is AssignDotRequest dotRequest) AssignDot(round, write, row, dotRequest);
            else if (write.Work.Request is ReplicaStore store) Store(round, write, row, store);
            else if (write.Work.Request is RegisterRequest register) Vote(round, write, row, register);
            else if (write.Work.Request is StoreChosenRegister chosen) Learn(round, write, row, chosen);
            else if (write.Work.Request is RewriteRequest) Rewrite(round, write, row);
            else if (write.Work.Request is RemoveRequest remove) Remove(round, write, row, remove);
            else if (write.Work.Request is PruneRequest prune) Prune(round, write, row, prune);
            else if (write.Work.Request is StoreHintsRequest hints) StoreHints(round, write, row, hints);
            else if (write.Work.Request is StoreRegisterHint hint) StoreHints(round, write, row, hint);
            else if (write.Work.Request is RemoveHintRequest removal) RemoveHint(round, write, row, removal);
            else if (write.Work.Request is HintSettled settled)
                RemoveHint(round, write, row, new RemoveHintRequest(settled.Key, settled.Target, settled.RecordHash, settled.RecordHash));
            else throw new UnreachableException($"{write.Work.Request.GetType().Name} is not a write request.");
        }
        catch (Exception e)
        {
            // Fail only this write. Rethrowing would restart the actor and lose the in-flight batch and all queued writes.
            if (e is not (IOException or InvalidDataException or StorageException or ObjectDisposedException))
                port.Report("A write failed unexpectedly", e);
            ReplyNow(write, new ReplicaRefusal(RefusalReason.Unreadable, e.Message));
        }
    }

    /// <summary>Returns true if the row is loaded. Otherwise parks the write until the row has been read from disk.</summary>
    private bool EnsureLoaded(CommitRound round, in PendingWrite write, RoundRow row)
    {
        if (row.LookupResult is null) round.Load(row, new MemoryRow(engine.TryGetFromMemory(row.Key.Span, out var value), value));
        if (row.LookupResult != MemoryLookup.OnDisk) return true;
        pending.Park(write);
        port.Fetch(row.Id.ToRowKey());
        return false;
    }

    /// <summary>Parks a write until the round has ended if its note is full, or so that other keys can pass a busy one.</summary>
    private bool DeferIfHot(CommitRound round, in PendingWrite write, RoundRow row)
    {
        if (row.SiblingBytes < KeyShareBytes && !round.IsNoteFull) return false;
        pending.Park(write);
        round.DeferredRows.Add(write.Row);
        return true;
    }

    /// <summary>Parks the write and returns true if the vector proves that the store has lost a dot.</summary>
    private bool ParkIfDataLost(in PendingWrite write, RoundRow row, VersionVector incoming)
    {
        if (ParkIfClosingEpochs(write)) return true;
        if (!merge.ProvesDataLoss(row.Id.Token, row.Record, incoming)) return false;
        _isClosingEpochs = true;
        parkUntilWritten(write, CloseEpochs);
        return true;
    }

    private bool ParkIfClosingEpochs(in PendingWrite write)
    {
        if (!_isClosingEpochs) return false;
        // Metadata writes run in order, so an empty one waits for the epochs.
        parkUntilWritten(write, static () => { });
        return true;
    }

    private void CloseEpochs()
    {
        try
        {
            merge.AfterDataLoss();
        }
        finally
        {
            _isClosingEpochs = false;
        }
    }

    /// <summary>Parks a removal until the floor, if any, has been raised and the record's dot epoch is closed.</summary>
    private void ParkRemoval(PendingWrite write, Record record, RegisterFloor? floor) => parkUntilWritten(write, () =>
    {
        if (floor is not null) merge.Purges.RaiseFloor(write.Row.Token, floor.Value);
        merge.BeforeRemoving(write.Row.Token, record);
    });

    private void AssignDot(CommitRound round, in PendingWrite write, RoundRow row, AssignDotRequest dotRequest)
    {
        if (ParkIfClosingEpochs(write)) return;
        // Read the purge number before the record: a stale number only causes a retry, but a newer one could resurrect a deleted key.
        var purgeNumber = merge.Purges.NumberOf(row.Id.Token);
        var replacedExpiry = StoredDigests.ExpiryOf(row.Span);
        _replaced.Add(row);
        if (dotRequest.Write is (Put or Delete) and { WriteId: { IsRetry: true } id }) dotRequest.History = _replaced.Of(row.Id.Token, id);
        if (dotRequest.HintsFor.Count == 0 && merge.AssignDotToPlain(row.Id.Token, row.Span, dotRequest) is { } plain)
        {
            if (RejectIfNoSpace(write, row, dotRequest, plain)) return;
            Observer?.Applied(write, DecodeCopy(row), RecordCodec.Decode(plain));
            round.Replace(row, plain);
            ReplyNow(write, new DotAssigned(plain) { PurgeNumber = purgeNumber, ReplacedExpiry = replacedExpiry });
            round.ReplyAfterCommit(write, Stored);
            return;
        }

        if (ParkIfDataLost(write, row, dotRequest.Supersedes)) return;
        if (dotRequest.Observed.Record is { } seen && ParkIfDataLost(write, row, seen.Vector)) return;
        var registerStamp = row.IsRegister ? RegisterCodec.Decode(row.Encoded!.Value).Floor.Stamp : 0;
        var outcome = merge.AssignDot(row.Record, dotRequest, registerStamp);
        if (outcome.Refusal is { Reason: RefusalReason.Changed } conflict)
        {
            // Respond after the commit: the conflicting write may be in this round, and the coordinator must see it when it rereads.
            round.ReplyAfterCommit(write, conflict);
        }
        else if (outcome.Refusal is { } refusal)
        {
            ReplyNow(write, refusal);
        }
        else if (outcome.Failure is { } failure)
        {
            ReplyNow(write, new UpdateRejected(failure));
        }
        else
        {
            var encoded = RecordCodec.Encode(outcome.Record!);
            if (!outcome.IsRepeat && RejectIfNoSpace(write, row, dotRequest, encoded)) return;
            Observer?.Applied(write, row.Record, outcome.Record);
            if (outcome.IsChanged) round.Replace(row, encoded, outcome.Record);
            foreach (var target in dotRequest.HintsFor) Hints?.Store(round, dotRequest.Key, target, outcome.Record!, encoded.Length);
            ReplyNow(write, new DotAssigned(outcome.Record!, encoded)
            {
                PurgeNumber = purgeNumber,
                ReplacedExpiry = replacedExpiry,
                Superseded = outcome.Superseded,
                IsRepeat = outcome.IsRepeat,
                LeavesNoValue = outcome.Record!.Siblings is [var only]
                    && only.IsDeletedAt(DateTimeOffset.FromUnixTimeMilliseconds(dotRequest.Now)),
                Evictions = outcome.Evictions,
            });
            round.ReplyAfterCommit(write, Stored);
        }
    }

    private bool RejectIfNoSpace(in PendingWrite write, RoundRow row, AssignDotRequest request, ReadOnlySpan<byte> record)
    {
        var isNewValue = request.Write is Put or MergeableUpdate { Removals.IsEmpty: true } && request.Observed.PreviousDot == default;
        var level = Space?.Own == SpaceLevel.Critical ? SpaceLevel.Critical : request.QuorumSpace;
        if (!isNewValue || SpaceRules.Allows(level, row.Id.Key.Span, row.Span, record)) return false;
        ReplyNow(write, SpaceRules.Refusal);
        return true;
    }

    private void Store(CommitRound round, in PendingWrite write, RoundRow row, ReplicaStore store)
    {
        if (merge.CheckPurgeNumber(row.Id.Token, store.PurgeNumber) is { } refusal)
        {
            ReplyNow(write, refusal);
            return;
        }

        _replaced.Add(row);
        if (store.OmitsValues)
        {
            StoreDelta(round, write, row, store);
            return;
        }

        if (fence.Ring is { } ring && ring.Conflicts.IsStrong(store.Key.Span) && TryRepair(round, write, row, store)) return;

        if (store.HintFor == default && merge.IsOverwrite(row.Id.Token, row.Span, store.Record.Span))
        {
            Observer?.Applied(write, DecodeCopy(row), RecordCodec.Decode(store.Record));
            round.Replace(row, store.Record, isVisible: !store.IsCopy);
            round.ReplyAfterCommit(write, Stored);
            return;
        }

        var incoming = RecordCodec.Decode(store.Record);
        if (ParkIfDataLost(write, row, incoming.Vector) || !TryMerge(round, write, row, store, incoming)) return;
        if (store.HintFor != default) Hints?.Store(round, store.Key, store.HintFor, row.Record!, store.Record.Length);

        // If the store already had the record, nothing was written, but the acknowledgment still waits for this round.
        var hasUnseen = store.AsksForUnseen && RecordMerge.HasUnseen(incoming, row.Record!);
        round.ReplyAfterCommit(write, Acknowledgment(row, store, incoming, hasUnseen));
    }

    /// <summary>Includes the merged record if the sender must know it. A conditional write must know every write that it missed.</summary>
    private ReplicaStored Acknowledgment(RoundRow row, ReplicaStore store, Record incoming, bool hasUnseen) =>
        hasUnseen || (store.Lock is not null && !incoming.Vector.Descends(row.Record!.Vector))
            ? new ReplicaStored { Unseen = row.Encoded!.Value.ToArray(), PurgeNumber = merge.Purges.NumberOf(row.Id.Token) }
            : Stored;

    /// <summary>The overwrite of <see cref="Store"/> without reading the row. Any unusual case is left to that method.</summary>
    private bool TryOverwriteUnread(CommitRound round, in PendingWrite write, RoundRow row, RowDigest stored)
    {
        var store = (ReplicaStore)write.Work.Request;
        if (Space is { IsAnyShort: true } || fence.Ring?.Conflicts.IsStrong(store.Key.Span) == true) return false;
        if (merge.CheckPurgeNumber(row.Id.Token, store.PurgeNumber) is not null) return false;
        if (!merge.IsOverwriteOfPredecessor(row.Id.Token, store.Record.Span)) return false;

        Observer?.Applied(write, RecordCodec.Decode(engine.Get(row.Key.Span)!.Value), RecordCodec.Decode(store.Record));
        round.ReplaceUnread(row, stored, store.Record);
        round.ReplyAfterCommit(write, Stored);
        return true;
    }

    /// <summary>Merges a record that omits values. Any unusual case is left to the whole record, which the sender then sends.</summary>
    private void StoreDelta(CommitRound round, in PendingWrite write, RoundRow row, ReplicaStore store)
    {
        var isUsual = store.HintFor == default && !row.IsRegister && Space?.Own != SpaceLevel.Critical;
        if (!isUsual || SiblingDelta.Restore(RecordCodec.Decode(store.Record), row.Record) is not { } incoming)
        {
            ReplyNow(write, new ReplicaRefusal(RefusalReason.MissingValues, "it lacks a value that the record omits"));
            return;
        }

        if (ParkIfDataLost(write, row, incoming.Vector) || !TryMerge(round, write, row, store, incoming)) return;

        // Such a write keeps the siblings that it has not seen, so only marks matter to its coordinator.
        var hasUnseen = store.AsksForUnseen && RetryMarks.AnyMissing(incoming, row.Record!);
        round.ReplyAfterCommit(write, Acknowledgment(row, store, incoming, hasUnseen));
    }

    /// <summary>Merges a record into the row; false if the result was rejected.</summary>
    private bool TryMerge(CommitRound round, in PendingWrite write, RoundRow row, ReplicaStore store, Record incoming)
    {
        var outcome = merge.Store(row.Id.Token, row.Record, incoming);
        // If the incoming record completely replaces the old one, store its bytes as they are.
        var isMerged = outcome.IsChanged && (store.OmitsValues || !ReferenceEquals(outcome.Record, incoming));
        var encoded = isMerged ? RecordCodec.Encode(outcome.Record!) : store.Record;
        if (isMerged && SiblingLimits.CannotBeSent(row.Record, outcome.Record!, encoded.Length))
        {
            ReplyNow(write, new ReplicaRefusal(RefusalReason.TooManySiblings, $"{outcome.Record!.Siblings.Length}"));
            return false;
        }

        Observer?.Applied(write, row.Record, outcome.Record);
        if (outcome.IsChanged) round.Replace(row, encoded, outcome.Record, isVisible: !store.IsCopy);
        return true;
    }

    /// <summary>
    /// Votes on a Paxos request for a strong key. A grant is sent once it is durable. A rejection promises nothing, so it is sent
    /// immediately, as is the response to a query of a row that is already durable.
    /// </summary>
    private void Vote(CommitRound round, in PendingWrite write, RoundRow row, RegisterRequest request)
    {
        var (vote, next) = RegisterAcceptor.Vote(request, row.Borrowed, merge.Purges.FloorOf(row.Id.Token));
        if (next is { } record) round.Replace(row, record, isVisible: request is RegisterAccept && !KeepsWatchedValue(row, record));
        if (next is { } stored) TransactionRows?.Note(row.Id.Key, RecordOutline.Of(stored.Span).HasTransactionState);
        var isDurable = request is RegisterQuery && !row.IsChanged && _committing?.HasChanged(row.Id) != true;
        if (vote.IsGranted && !isDurable) round.ReplyAfterCommit(write, vote);
        else ReplyNow(write, vote);
    }

    private void Learn(CommitRound round, in PendingWrite write, RoundRow row, StoreChosenRegister chosen)
    {
        if (merge.CheckPurgeNumber(row.Id.Token, chosen.PurgeNumber) is { } refusal)
        {
            ReplyNow(write, refusal);
            return;
        }

        if (RegisterAcceptor.Learn(chosen.Record, row.Borrowed, merge.Purges.FloorOf(row.Id.Token)) is { } next) round.Replace(row, next);
        round.ReplyAfterCommit(write, new RegisterVote(true, default));
    }

    /// <summary>
    /// True if a watched key accepts the write that it already holds under a new ballot. Reads and rejected writes cause such rounds, so
    /// notifying watchers, which then read, could cause more of them.
    /// </summary>
    private bool KeepsWatchedValue(RoundRow row, ReadOnlyMemory<byte> accepted)
    {
        if (Changes?.IsWatched(row.Id.Key) != true) return false;
        var after = RegisterCodec.Decode(accepted).Register;
        if (row.Borrowed is not { } stored) return after is { Intent: not null, IsUnwritten: true };
        var before = RegisterCodec.Decode(stored).Register;
        return before.Before is null && after.Before is null
            && (before.Revision, before.WrittenBy, before.IsDeleted) == (after.Revision, after.WrittenBy, after.IsDeleted);
    }

    /// <summary>
    /// Applies a strong key's record from another node. If a Paxos promise forbids that, the write is rejected with
    /// <see cref="RefusalReason.Changed"/>, and the replicas must run consensus on the key (<see cref="IRegisterSettler"/>). Returns false
    /// if both records predate the key becoming strong, so the ordinary merge applies.
    /// </summary>
    private bool TryRepair(CommitRound round, in PendingWrite write, RoundRow row, ReplicaStore store)
    {
        var (held, record) = (row.Encoded, store.Record);
        var isRegister = RegisterCodec.IsRegister(record);
        if (!isRegister && !row.IsRegister) return false;
        var (next, isForbidden) = isRegister
            ? RegisterAcceptor.Repair(record, held, merge.Purges.FloorOf(row.Id.Token))
            : (RegisterAcceptor.Inherit(RecordCodec.Decode(record), held!.Value), false);
        if (next is { } changed) round.Replace(row, changed, isVisible: !store.IsCopy);
        if (isForbidden) ReplyNow(write, new ReplicaRefusal(RefusalReason.Changed, "the replica has promised a higher ballot"));
        else round.ReplyAfterCommit(write, Stored);
        return true;
    }

    private void StoreHints(CommitRound round, in PendingWrite write, RoundRow row, StoreRegisterHint hint)
    {
        if (row.Record is { } record) Hints?.Store(round, hint.Key, hint.Target, record, recordBytes: 0);
        round.ReplyAfterCommit(write, Stored);
    }

    private void StoreHints(CommitRound round, in PendingWrite write, RoundRow row, StoreHintsRequest hints)
    {
        var (token, incoming) = (row.Id.Token, RecordCodec.Decode(hints.Store.Record));
        if (ParkIfDataLost(write, row, incoming.Vector)) return;
        var isHeld = row.Record is not null && !merge.Store(token, row.Record, incoming).IsChanged;
        if (!isHeld && merge.CheckPurgeNumber(token, hints.Store.PurgeNumber) is not null)
        {
            ReplyNow(write, new ReplicaRefusal(RefusalReason.Changed, "the local copy was removed, and a purge has started since"));
            return;
        }

        if (!isHeld && !TryMerge(round, write, row, hints.Store, incoming)) return;
        foreach (var target in hints.Targets)
            Hints?.Store(round, hints.Store.Key, target, row.Record!, isHeld ? 0 : hints.Store.Record.Length);
        round.ReplyAfterCommit(write, Stored);
    }

    /// <summary>Saves hint replay a second read of each record.</summary>
    private bool TryRemoveHintWithoutRow(CommitRound round, in PendingWrite write)
    {
        if (write.Work.Request is not RemoveHintRequest removal || Hints?.TryRemoveWithoutRow(round, write.Row.Token, removal) != true)
            return false;
        round.ReplyAfterCommit(write, Stored);
        return true;
    }

    private void RemoveHint(CommitRound round, in PendingWrite write, RoundRow row, RemoveHintRequest removal)
    {
        if (Hints?.TryRemove(round, row, removal, merge) == false) ParkRemoval(write, row.Record!, floor: null);
        else round.ReplyAfterCommit(write, Stored);
    }

    private void Remove(CommitRound round, in PendingWrite write, RoundRow row, RemoveRequest remove)
    {
        var token = row.Id.Token;
        var register = row.IsRegister ? RegisterCodec.Decode(row.Encoded!.Value) : null;

        // The floor is the highest ballot and revision of a partition's purged strong keys. A recreated key continues above it.
        var floor = register?.Floor;
        // A key that used to be strong may become strong again, so its ballots and revisions must not restart.
        if (register is not { HasAccepted: true } && row.Record is { } record && RegisterCodec.RoundOf(record) > 0)
            floor = RegisterInheritance.FloorOf(record).Merge(floor ?? default);
        // A new replica must receive either the record or the floor from its source, so do not remove the record during a move.
        var isRemoved = merge.MayRemove(row.Key.Span, row.Record, remove, register?.Accepted.Proposer ?? 0)
            && !KeepsTransactionState(row, register)
            && (floor is null || fence.IsPartitionStable(token, remove.RingEpoch));
        var durableFloor = merge.Purges.FloorOf(token);
        if (isRemoved && (durableFloor.Merge(floor ?? durableFloor) != durableFloor || merge.HasOpenEpoch(token, row.Record!)))
        {
            ParkRemoval(write, row.Record!, floor);
            return;
        }

        if (isRemoved)
        {
            // An expiry is no commit, and after this no listing can find it, so a feed logs it now.
            row.IsPublished |= Changes?.IsInFeed(row.Id.Key) == true && HasExpiry(row);
            if (register is null) _replaced.AddPurged(row.Record!);
            round.Remove(row);
        }

        round.ReplyAfterCommit(write, new PurgeApplied(isRemoved));
    }

    private static bool HasExpiry(RoundRow row) => row.Record!.Siblings.Any(sibling => !sibling.IsTombstone);

    /// <summary>A key that has become ordinary has no committed intent, and backups ignore its before-image.</summary>
    private bool KeepsTransactionState(RoundRow row, RegisterRecord? register) =>
        register?.Register is { Intent: not null } or { Image: not null }
        && fence.Ring?.Conflicts.HasBecomeOrdinary(row.Id.Key.Span) != true;

    private void Prune(CommitRound round, in PendingWrite write, RoundRow row, PruneRequest prune)
    {
        var pruned = row.IsRegister ? null : merge.Pruned(row.Key.Span, row.Record, prune);
        if (pruned is not null) round.Replace(row, RecordCodec.Encode(pruned), pruned, isVisible: false);
        round.ReplyAfterCommit(write, new PurgeApplied(pruned is not null));
    }

    private static void Rewrite(CommitRound round, in PendingWrite write, RoundRow row)
    {
        if (row.Encoded is { } encoded) round.Replace(row, encoded, isVisible: false);
        round.ReplyAfterCommit(write, Stored);
    }

    /// <summary>For the observer, which must not change how the row is held.</summary>
    private static Record? DecodeCopy(RoundRow row) => row.Exists ? RecordCodec.Decode(row.Span.ToArray()) : null;

    /// <summary>Responds without waiting for the commit.</summary>
    private void ReplyNow(in PendingWrite write, ReplicaReply reply) =>
        port.Respond(write.Caller, new WorkResponse(write.Work.Number, reply));

    [InlineArray(GroupLimit)]
    private struct KeyBuffer
    {
        private ReadOnlyMemory<byte> _first;
    }

    [InlineArray(GroupLimit)]
    private struct RowBuffer
    {
        private MemoryRow _first;
    }
}
