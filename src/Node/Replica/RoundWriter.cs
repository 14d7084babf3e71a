using System.Runtime.CompilerServices;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// Fills a commit round: takes the writes that wait, looks up their rows in groups, and applies the writes in the order in which they came.
/// </summary>
/// <remarks>
/// A group's look-ups wait for main memory at the same time, which is faster than one after the other. Never reads the disk: a write whose row
/// may be there is set aside, and the row is requested. One thread at a time.
/// </remarks>
/// <param name="engine">The store. Rows of batches that are not committed yet are in their rounds instead.</param>
/// <param name="merge">Applies a write to a record.</param>
/// <param name="pending">The writes that wait.</param>
/// <param name="port">Takes answers that need no commit, and requests for rows on disk.</param>
/// <param name="time">The clock, for deadlines.</param>
/// <param name="fence">Refuses writes made under an outdated ring.</param>
/// <param name="watch">Notes writes to a range that is about to be dropped.</param>
internal sealed class RoundWriter(
    IStorageEngine engine, RecordMerge merge, PendingWrites pending, IStorePort port, TimeProvider time, RingFence fence, RangeWatch watch)
{
    /// <summary>Writes whose rows are looked up together: few, because the rows may be large.</summary>
    private const int GroupLimit = 16;

    private static readonly ReplicaStored Stored = new();

    private readonly List<(PendingWrite Write, RoundRow Row)> _group = new(GroupLimit);
    private readonly List<RoundRow> _toLookUp = new(GroupLimit);
    private CommitRound? _committing;
    private long _now;

    /// <summary>Stores hints; null if there are none.</summary>
    public HintKeeper? Hints { get; set; }

    /// <summary>Watches what writes do, for checkers; null in a node.</summary>
    public IStoreObserver? Observer { get; set; }

    /// <summary>Applies writes until none waits or the round is full.</summary>
    /// <param name="round">The round.</param>
    /// <param name="before">The round that is being committed, whose rows the store does not show yet; null for none.</param>
    public void Fill(CommitRound round, CommitRound? before)
    {
        _now = Monotonic.Milliseconds(time);
        _committing = before;
        while (!round.IsFull && TakeGroup(round))
        {
            LookUpNew(round);
            foreach (var (write, row) in _group) Apply(round, write, row);
        }

        _group.Clear();
        _toLookUp.Clear();
        _committing = null;
        // Rows that only refused writes have looked up are not kept.
        if (round.IsEmpty) round.Clear();
    }

    /// <summary>Takes the next group of writes, with their rows; false if no write waits.</summary>
    private bool TakeGroup(CommitRound round)
    {
        _group.Clear();
        _toLookUp.Clear();
        while (_group.Count < GroupLimit && pending.TryTake(out var write))
        {
            // A write whose row has been read from disk is the first of its key; the others of that key are behind it.
            if (write.Fetched is null && pending.TrySetBehind(write)) continue;
            var row = round.Meet(write.RowKey, _committing, out var isNew);
            if (write.Fetched is { } fetched) row.Is(fetched);
            else if (isNew) _toLookUp.Add(row);
            _group.Add((write, row));
        }

        return _group.Count > 0;
    }

    private void LookUpNew(CommitRound round)
    {
        if (_toLookUp.Count == 0) return;
        var keys = new KeyBuffer();
        var rows = new RowBuffer();
        for (var i = 0; i < _toLookUp.Count; i++) keys[i] = _toLookUp[i].Key;
        try
        {
            engine.TryGetFromMemory(keys[.._toLookUp.Count], rows);
        }
        catch (Exception)
        {
            // The exception does not say which row failed, so each write looks up its own.
            return;
        }

        for (var i = 0; i < _toLookUp.Count; i++) round.Met(_toLookUp[i], rows[i]);
    }

    private void Apply(CommitRound round, in PendingWrite write, RoundRow row)
    {
        try
        {
            if (write.Work.Request is StoreBarrier or RangeWatchRequest)
            {
                // All writes applied before this one are in this round or in a batch that is synced.
                round.AnswerLater(write, Stored);
                return;
            }

            if (fence.Refusal(write.Work.Request, write.Work.RingEpoch) is { } refusal)
            {
                AnswerNow(write, refusal);
                return;
            }

            watch.Note(row.Key);
            if (!IsInMemory(round, write, row)) return;
            // Only a MintRequest expires here. A copy for an owner is stored even if it is late, or a hint would have to bring the same record again.
            if (_now >= write.Work.Deadline && write.Work.Request is MintRequest)
                AnswerNow(write, new ReplicaRefusal(RefusalReason.Expired, "its deadline has passed"));
            else if (write.Work.Request is MintRequest mint) Mint(round, write, row, mint);
            else if (write.Work.Request is RewriteRequest) Rewrite(round, write, row);
            else if (write.Work.Request is RemoveRequest remove) Remove(round, write, row, remove);
            else if (write.Work.Request is PruneRequest prune) Prune(round, write, row, prune);
            else if (write.Work.Request is ReplicaStore store) Store(round, write, row, store);
            else if (write.Work.Request is RegisterRequest register) Vote(round, write, row, register);
            else if (write.Work.Request is KeepHints keep) Keep(round, write, row, keep);
            else if (write.Work.Request is KeepRegisterHint hint) Keep(round, write, row, hint);
            else if (write.Work.Request is SettleHint settle) Settle(round, write, row, settle);
            else if (write.Work.Request is HintSettled settled) Settle(round, write, row, new SettleHint(settled.Key, settled.Target, settled.RecordHash, settled.RecordHash));
        }
        catch (Exception e)
        {
            // The failure concerns this write alone. Passing it on would restart the actor, which would lose the batch under way and all writes that wait.
            AnswerNow(write, new ReplicaRefusal(RefusalReason.Unreadable, e.Message));
        }
    }

    /// <summary>True if the row is in memory. Else the write is set aside until the row has been read from disk.</summary>
    private bool IsInMemory(CommitRound round, in PendingWrite write, RoundRow row)
    {
        if (row.Place is null) round.Met(row, new MemoryRow(engine.TryGetFromMemory(row.Key, out var value), value));
        if (row.Place != MemoryLookup.OnDisk) return true;
        if (pending.TrySetBehind(write)) return false;
        pending.SetAside(write);
        port.Fetch(row.Key);
        return false;
    }

    private void Mint(CommitRound round, in PendingWrite write, RoundRow row, MintRequest mint)
    {
        // Read before the record is: with a purge number that is too low the record is refused and read again, with one that is too high it would
        // be accepted wrongly.
        var purgeNumber = merge.Purges.NumberOf(RowKey.TokenOf(row.Key));
        var outcome = merge.Mint(row.Record, mint);
        if (outcome.Refusal is { Reason: RefusalReason.Changed } changedMeanwhile)
        {
            // Answered with the commit: the write that changed the key may be in this round, and the coordinator must see it when it reads again.
            round.AnswerLater(write, changedMeanwhile);
        }
        else if (outcome.Refusal is { } refusal)
        {
            AnswerNow(write, refusal);
        }
        else
        {
            Observer?.Applied(write, row.Record, outcome.Record);
            var encoded = RecordCodec.Encode(outcome.Record!);
            if (outcome.IsChanged) round.Replace(row, outcome.Record!, encoded);
            foreach (var target in mint.HintsFor) Hints?.Keep(round, mint.Key, target, outcome.Record!, encoded.Length);
            AnswerNow(write, new Minted(outcome.Record!, encoded) { PurgeNumber = purgeNumber, Superseded = outcome.Superseded });
            round.AnswerLater(write, Stored);
        }
    }

    private void Store(CommitRound round, in PendingWrite write, RoundRow row, ReplicaStore store)
    {
        if (merge.RefusalOf(RowKey.TokenOf(row.Key), store.PurgeNumber) is { } refusal)
        {
            AnswerNow(write, refusal);
            return;
        }

        if (fence.Ring is { } ring && ring.Conflicts.IsStrong(store.Key.Span) && TryRepair(round, write, row, store.Record)) return;

        if (store.HintFor == default && row.IsEncoded(out var before) && merge.IsOverwrite(RowKey.TokenOf(row.Key), before, store.Record))
        {
            Observer?.Applied(write, before is { } bytes ? RecordCodec.Decode(bytes) : null, RecordCodec.Decode(store.Record));
            round.Replace(row, store.Record);
            round.AnswerLater(write, Stored);
            return;
        }

        var incoming = RecordCodec.Decode(store.Record);
        if (!TryMerge(round, write, row, store, incoming)) return;
        if (store.HintFor != default) Hints?.Keep(round, store.Key, store.HintFor, row.Record!, store.Record.Length);

        // A record that the store holds already is acknowledged with the round, but not written again.
        round.AnswerLater(write, store.AsksForUnseen && RecordMerge.UnseenBy(incoming, row.Record!) is { } held
            ? new ReplicaStored { Unseen = RecordCodec.Encode(held), PurgeNumber = merge.Purges.NumberOf(RowKey.TokenOf(row.Key)) }
            : Stored);
    }

    /// <summary>Merges a record into the row; false if the result was refused.</summary>
    private bool TryMerge(CommitRound round, in PendingWrite write, RoundRow row, ReplicaStore store, Record incoming)
    {
        var outcome = merge.Store(RowKey.TokenOf(row.Key), row.Record, incoming);
        // If the incoming record replaces the old one completely, its bytes are stored as they are.
        var isMerged = outcome.IsChanged && !ReferenceEquals(outcome.Record, incoming);
        var encoded = isMerged ? RecordCodec.Encode(outcome.Record!) : store.Record;
        if (isMerged && SiblingLimits.CannotBeSent(row.Record, outcome.Record!, encoded.Length))
        {
            AnswerNow(write, new ReplicaRefusal(RefusalReason.TooManySiblings, $"{outcome.Record!.Siblings.Length}"));
            return false;
        }

        Observer?.Applied(write, row.Record, outcome.Record);
        if (outcome.IsChanged) round.Replace(row, outcome.Record!, encoded.Span);
        return true;
    }

    /// <summary>Votes on a strong key. A consent is told when it is durable. A refusal promises nothing, so it need not wait.</summary>
    private void Vote(CommitRound round, in PendingWrite write, RoundRow row, RegisterRequest request)
    {
        var (vote, next) = RegisterAcceptor.Vote(request, row.Encoded, merge.Purges.FloorOf(RowKey.TokenOf(row.Key)));
        if (next is { } record) round.Replace(row, record);
        if (vote.IsGranted) round.AnswerLater(write, vote);
        else AnswerNow(write, vote);
    }

    /// <summary>
    /// Takes the record of a strong key from another node. Where a promise forbids that, it is refused with <see cref="RefusalReason.Changed"/>, and the
    /// owners must settle the key (<see cref="IRegisterSettler"/>). False if the key is still as it was before it became strong, here and there.
    /// </summary>
    private bool TryRepair(CommitRound round, in PendingWrite write, RoundRow row, ReadOnlyMemory<byte> record)
    {
        var held = row.Encoded;
        var isRegister = RegisterCodec.IsRegister(record);
        if (!isRegister && !row.IsRegister) return false;
        var (next, isForbidden) = isRegister
            ? RegisterAcceptor.Repair(record, held, merge.Purges.FloorOf(RowKey.TokenOf(row.Key)))
            : (RegisterAcceptor.Inherit(RecordCodec.Decode(record), held!.Value), false);
        if (next is { } changed) round.Replace(row, changed);
        if (isForbidden) AnswerNow(write, new ReplicaRefusal(RefusalReason.Changed, "the owner has promised to accept nothing so old"));
        else round.AnswerLater(write, Stored);
        return true;
    }

    private void Keep(CommitRound round, in PendingWrite write, RoundRow row, KeepRegisterHint hint)
    {
        if (row.Record is { } record) Hints?.Keep(round, hint.Key, hint.Target, record, recordBytes: 0);
        round.AnswerLater(write, Stored);
    }

    private void Keep(CommitRound round, in PendingWrite write, RoundRow row, KeepHints keep)
    {
        var (token, incoming) = (RowKey.TokenOf(row.Key), RecordCodec.Decode(keep.Store.Record));
        var isHeld = row.Record is not null && !merge.Store(token, row.Record, incoming).IsChanged;
        if (!isHeld && merge.RefusalOf(token, keep.Store.PurgeNumber) is not null)
        {
            AnswerNow(write, new ReplicaRefusal(RefusalReason.Changed, "the copy is gone, and a purge has begun since"));
            return;
        }

        if (!isHeld && !TryMerge(round, write, row, keep.Store, incoming)) return;
        foreach (var target in keep.Targets) Hints?.Keep(round, keep.Store.Key, target, row.Record!, isHeld ? 0 : keep.Store.Record.Length);
        round.AnswerLater(write, Stored);
    }

    private void Settle(CommitRound round, in PendingWrite write, RoundRow row, SettleHint settle)
    {
        Hints?.Settle(round, row, settle, merge);
        round.AnswerLater(write, Stored);
    }

    private void Remove(CommitRound round, in PendingWrite write, RoundRow row, RemoveRequest remove)
    {
        var token = RowKey.TokenOf(row.Key);
        var register = row.IsRegister ? RegisterCodec.Decode(row.Encoded!.Value) : null;
        var floor = register?.Floor;
        // A key that was strong once may become strong again.
        if (register is not { HasAccepted: true } && row.Record is { } record && RegisterCodec.RoundOf(record) > 0)
            floor = RegisterInheritance.FloorOf(record).Merge(floor ?? default);
        // A new owner must find the record of a strong key or the floor that stands for it, whichever old owner it pulls from.
        var isRemoved = merge.MayRemove(row.Key, row.Record, remove, register?.Accepted.Proposer ?? 0)
            && (floor is null || fence.IsAtRest(token, remove.RingEpoch));
        if (isRemoved)
        {
            if (floor is not null) merge.Purges.RaiseFloor(token, floor.Value);
            merge.BeforeRemoving(token, row.Record!);
            round.Remove(row);
        }

        round.AnswerLater(write, new PurgeApplied(isRemoved));
    }

    private void Prune(CommitRound round, in PendingWrite write, RoundRow row, PruneRequest prune)
    {
        var pruned = row.IsRegister ? null : merge.Pruned(row.Key, row.Record, prune);
        if (pruned is not null) round.Replace(row, pruned, RecordCodec.Encode(pruned));
        round.AnswerLater(write, new PurgeApplied(pruned is not null));
    }

    private static void Rewrite(CommitRound round, in PendingWrite write, RoundRow row)
    {
        if (row.IsEncoded(out var bytes) && bytes is { } encoded) round.Replace(row, encoded);
        else if (row.Record is { } record) round.Replace(row, record, RecordCodec.Encode(record));
        round.AnswerLater(write, Stored);
    }

    /// <summary>Answers without waiting for the commit.</summary>
    private void AnswerNow(in PendingWrite write, ReplicaReply reply) => port.Answer(write.Caller, new Answer(write.Work.Number, reply));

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
