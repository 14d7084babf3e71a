using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The result of applying a write to a record.</summary>
/// <param name="Record">The resulting record; null if the write was rejected.</param>
/// <param name="IsChanged">True if the result differs from the stored record.</param>
/// <param name="Refusal">Why the write was rejected.</param>
/// <param name="Superseded">The number of concurrent values that the write superseded.</param>
internal readonly record struct WriteOutcome(Record? Record, bool IsChanged, ReplicaRefusal? Refusal = null, int Superseded = 0)
{
    /// <summary>True if the write got no new dot, because it had already taken effect.</summary>
    public bool IsRepeat { get; init; }

    /// <summary>Why an update does not fit the key's value, or a retry cannot be applied.</summary>
    public RequestFailure? Failure { get; init; }

    /// <inheritdoc cref="MergeableOutcome.Evictions"/>
    public int Evictions { get; init; }
}

/// <summary>
/// A replica's read-modify-write logic, free of I/O and actors: it assigns a dot to a write, decides which versions the write supersedes,
/// and merges records from other replicas.
/// </summary>
/// <remarks>
/// <para>A record is a dotted version vector set: a version vector plus the concurrent versions (siblings) that nothing has superseded.
/// Each version is identified by a dot, which consists of a replica ID, a dot epoch (<see cref="IEpochs"/>) and a counter.</para>
/// <para>Invariant: the store holds every dot that it has assigned in the current dot epoch of the key's partition. If a context or a
/// record mentions such a dot and the store does not hold it, the store has lost data, possibly for other keys too. It then durably
/// advances all of its dot epochs before doing anything else, and never assigns a dot in the old epochs again.</para>
/// <para>Closing an epoch waits for the disk. A caller on an event loop therefore checks <see cref="ProvesDataLoss"/> or
/// <see cref="HasOpenEpoch"/> first, and closes the epoch on another thread. Only the methods that just close epochs are
/// thread-safe.</para>
/// </remarks>
internal sealed class RecordMerge
{
    /// <summary>
    /// The maximum length of a version vector. A write that would exceed it must go to a replica that already has an entry. Purges shorten
    /// vectors with at least <see cref="Pruning.PruneFrom"/> entries.
    /// </summary>
    public const int MaximumEntries = 200;

    private static readonly WriteOutcome Overdue = new(null, false, new(RefusalReason.Overdue, "the key may have a later write"));
    private static readonly WriteOutcome Undecidable = new(null, false) { Failure = RequestTimeout.OfLaterWrite() };

    private readonly ReplicaId _self;
    private readonly HybridLogicalClock _clock;
    private readonly IEpochs _epochs;

    /// <summary>Creates the merge logic for one store.</summary>
    /// <param name="self">This replica's ID.</param>
    /// <param name="epochs">The store's dot epochs.</param>
    /// <param name="clock">The source of write timestamps.</param>
    public RecordMerge(ReplicaId self, IEpochs epochs, HybridLogicalClock clock)
    {
        _self = self;
        _epochs = epochs;
        _clock = clock;
    }

    /// <summary>The sibling limits beyond which a write is rejected.</summary>
    public SiblingLimits Limits { get; init; } = SiblingLimits.Default;

    /// <summary>The purge numbers (see <see cref="PurgeTable"/>); empty for a replica that never purges.</summary>
    public PurgeTable Purges { get; init; } = new(_ => { });

    /// <summary>
    /// Rejects a record that was read under a stale purge number, because a later purge may have removed its versions. Returns null if the
    /// record is acceptable.
    /// </summary>
    public ReplicaRefusal? CheckPurgeNumber(Token token, ulong purgeNumber)
    {
        var current = Purges.NumberOf(token);
        if (purgeNumber >= current) return null;
        return new ReplicaRefusal(
            RefusalReason.StalePurge, $"the record was read under purge number {purgeNumber}, but the current number is {current}")
        {
            PurgeNumber = current,
        };
    }

    /// <summary>Assigns a dot to a write and adds it to the record. See <see cref="RetryMarks"/> for repeated attempts.</summary>
    /// <param name="stored">The stored record, if any.</param>
    /// <param name="request">The write.</param>
    /// <param name="registerStamp">The highest stamp in the register that the write drops, if the key used to be strong.</param>
    public WriteOutcome AssignDot(Record? stored, AssignDotRequest request, ulong registerStamp = 0)
    {
        var (before, seen, previousDot) = (stored, request.Observed.Record, request.Observed.PreviousDot);
        var token = Token.Of(request.Key.Span);
        if (seen is not null && CheckPurgeNumber(token, request.Observed.PurgeNumber) is { } stale)
            return new WriteOutcome(null, false, stale);
        if (seen is not null) stored = Store(token, stored, seen).Record;
        if (request.Write is MergeableUpdate update) return Update(token, stored, update, request, registerStamp);

        // Read the epoch once: a purge can close it from another thread, and the dot must be checked against the epoch that it is in.
        var actor = ActorOf(token);
        var written = request.Version(
            new Dot(actor, (stored?.Vector.CounterOf(actor) ?? 0) + 1), TimestampAfter(stored?.LatestTimestamp ?? default, request));

        if (request.History is { Dot.Counter: > 0 } replaced && previousDot == default && stored?.Knows(written) != true)
        {
            // The first attempt took effect, and was superseded. If the record has not seen it, a purge has removed the rest.
            if (stored?.Vector.Covers(replaced.Dot) != true) return Undecidable;
            if (stored.Siblings.All(sibling => sibling.Dot != replaced.Dot))
                stored = RetryMarks.Mark(stored, replaced.Dot, written.WriteId);
        }

        var isRepeat = stored is not null
            && (stored.Knows(written) || (previousDot != default && stored.Vector.Covers(previousDot)));
        if (isRepeat && RetryMarks.ActionFor(stored!, written, request) is var action and not RepeatAction.Rewrite)
        {
            if (action == RepeatAction.Mark) stored = RetryMarks.Mark(stored!, written);
            return new WriteOutcome(stored, IsChanged: !stored!.Equals(before)) { IsRepeat = true };
        }

        if (request.IsConditional && before is not null && !(seen?.Vector ?? VersionVector.Empty).Descends(before.Vector))
            return new WriteOutcome(null, false, new ReplicaRefusal(RefusalReason.Changed, "the key has changed since it was checked"));

        if (stored is not null && HasProtectedVersion(stored, written, request)) return Overdue;

        var later = request.FirstAttempt?.LaterVersionsIn(stored, written, request) ?? [];
        if (request.FirstAttempt is { } first)
        {
            var hasDot = isRepeat || previousDot != default;
            if (!hasDot && first.IsUndecidable(stored, later, request, wasPurged: Purges.NumberOf(token) > 0)) return Undecidable;
            if (!later.IsEmpty || request.Policy == ConflictPolicy.LastWriteWins)
                written = written with { Timestamp = first.Backdate(stored, later) };
        }

        var causalContext = request.Supersedes;
        if (PrunedFrom(token, stored) is { IsEmpty: false } pruned) causalContext = causalContext.Without(pruned.ToHashSet());
        if (AdvanceEpochsIfDataLost(actor, stored, request.Supersedes)) written = written with { Dot = new Dot(ActorOf(token), 1) };

        var supersedesAllStored = request.SupersedesLocalVersions || (request.KeepsSiblings && stored?.IsGone(request.ExpiredBy) == true);
        var past = supersedesAllStored && stored is not null ? causalContext.Merge(stored.Vector) : causalContext;
        if (!later.IsEmpty && (supersedesAllStored || request.Context is null))
            past = FirstAttempt.PastWithout(later, stored!, past, request.Context).Without(PrunedFrom(token, stored).ToHashSet());

        // A fallback node may have handed off the record with the previous dot.
        if (isRepeat || previousDot != default) written = written with { WriteId = written.WriteId.AsRetry() };
        if (request.KeepsHistory && written.IsTombstone && stored is { HasMergeable: true })
            written = UpdateHistory.Keep(written, stored, past, request.Now);
        var record = Supersede(stored, past, request.OwnDot, written, registerStamp);
        if (request.Horizon is { } horizon) record = DeleteHorizons.Add(record, record.Siblings.Last(written.IsSameWriteAs), horizon);
        if (stored is { HasMergeable: true }) record = UpdateMarks.Add(stored, record);
        var superseded = stored is { Siblings.Length: > 1 } ? CountSuperseded(stored, record, request.ExpiredBy) : 0;
        return WithinLimits(token, stored, record) with { Superseded = superseded };
    }

    /// <summary>Applies an update and its followers, or none of them. The result is one sibling that supersedes all others.</summary>
    private WriteOutcome Update(Token token, Record? stored, MergeableUpdate update, AssignDotRequest request, ulong registerStamp)
    {
        if (stored is not null && !request.CanCheckExpiry && stored.DependsOnClock())
            return new WriteOutcome(null, false, new ReplicaRefusal(RefusalReason.Unconfirmed, "its clock is off, and the key can expire"));
        if (stored is not null && HasProtectedVersion(stored, written: null, request)) return Overdue;

        var actor = ActorOf(token);
        if (AdvanceEpochsIfDataLost(actor, stored, request.Supersedes)) actor = ActorOf(token);
        if (request.Observed.PreviousDot != default) update = AsRetry(update);

        // The state recognizes retries, so the sibling leaves no mark (see UpdateMarks).
        var past = stored?.Vector ?? VersionVector.Empty;
        var written = new Sibling
        {
            Dot = new Dot(actor, past.CounterOf(actor) + 1 + (ulong)update.Followers.Length),
            WriteId = update.WriteId!.Value.AsFirst(),
            Timestamp = TimestampAfter(stored?.LatestTimestamp ?? default, request),
            ContentType = update.Type.ContentType(),
        };
        var highestStamp = update.Followers.Aggregate(registerStamp, (stamp, follower) => Math.Max(stamp, follower.WriteId!.Value.Number));

        var terms = request.Terms!;
        var write = new MergeableWrite
        {
            Update = update,
            Dot = NewLeadOf(stored, written, highestStamp) > 0 ? DotAfter(written.Dot) : written.Dot,
            Timestamp = written.Timestamp,
            Now = request.Now,
            Context = request.Context?.Vector,
            Policy = terms.Policy,
            ValueBytesLimit = terms.ValueBytesLimit,
            IsSettled = terms.IsSettled,
            KeepsHistory = request.KeepsHistory,
            ForgottenUpTo = Math.Max(registerStamp, UpdateHistory.ForgottenIn(stored, update.Type, request.Now)),
        };
        var outcome = write.Apply(stored);
        if (outcome.Failure is UnfitValue unfit) return new WriteOutcome(null, false) { Failure = unfit with { IsFromOneReplica = true } };
        if (outcome.Failure is not null) return new WriteOutcome(null, false) { Failure = outcome.Failure };

        written = outcome.ApplyTo(written);
        past = past.With(written.Dot with { Counter = written.Dot.Counter - 1 });
        var record = Supersede(stored, past, ownDot: default, written, highestStamp);
        Invariant.Assert(record.Siblings is [var only] && only.Dot == write.Dot);
        return WithinLimits(token, stored, record) with { Evictions = outcome.Evictions };
    }

    private static MergeableUpdate AsRetry(MergeableUpdate update) =>
        update with { WriteId = update.WriteId!.Value.AsRetry(), Followers = [.. update.Followers.Select(AsRetry)] };

    /// <summary>Accepts the record that a write has produced, unless its vector or its siblings exceed a limit.</summary>
    private WriteOutcome WithinLimits(Token token, Record? stored, Record record)
    {
        if (record.Vector.Entries.Length > MaximumEntries && record.Vector.Entries.Length > (stored?.Vector.Entries.Length ?? 0))
        {
            return new WriteOutcome(null, false, new ReplicaRefusal(
                RefusalReason.VectorFull,
                $"the key's version vector has {record.Vector.Entries.Length - 1} entries " +
                "and cannot take another replica until a purge shortens it"));
        }

        if (Pruning.IsOvergrown(record, Purges.IsFormerMember)) Purges.LongVectors.Note(Purges.PartitionAround(token));
        if (Limits.Refuses(stored, record))
            return new WriteOutcome(null, false, new ReplicaRefusal(RefusalReason.TooManySiblings, $"{stored?.Siblings.Length ?? 0}"));
        return new WriteOutcome(record, IsChanged: true);
    }

    /// <summary>
    /// The fast path for a write without a context that replaces a <see cref="PlainRecord"/> or creates the key. Returns the encoding of
    /// the record that <see cref="AssignDot"/> would produce, or null if that method must decide.
    /// </summary>
    /// <param name="token">The key's token.</param>
    /// <param name="stored">The encoded stored record; empty for none.</param>
    /// <param name="request">The write.</param>
    public byte[]? AssignDotToPlain(Token token, ReadOnlySpan<byte> stored, AssignDotRequest request)
    {
        var isBlind = request is { SupersedesLocalVersions: true, IsConditional: false, Supersedes.IsEmpty: true, Observed.IsEmpty: true };
        if (request.Write.WriteId!.Value.IsRetry) return null;
        if (!isBlind || request.HasHorizon || (request.Write is Put put && put.Value.Length > Limits.MaximumBytes)) return null;
        if (ClockLeads.LeadOf(request.Write.WriteId!.Value.Number, request.Now) > 0) return null;

        var buffer = default(PlainRecord.EntryBuffer);
        Span<VectorEntry> vector = buffer;
        scoped PlainRecord before = default;
        // The last entry of the buffer stays free for this replica.
        if (!stored.IsEmpty && (!PlainRecord.TryRead(stored, vector[..^1], out before)
            || before.IsRetry || before.WriteId.IsSameWriteAs(request.Write.WriteId!.Value)
            || MergeableTypes.IsState(before) || IsProtected(before.Dot, before.Timestamp, request)))
        {
            return null;
        }

        var (actor, count, writer) = (ActorOf(token), before.Entries.Length, 0);
        while (writer < count && vector[writer].Actor < actor) writer++;
        if (writer == count || vector[writer].Actor != actor)
        {
            vector[writer..count++].CopyTo(vector[(writer + 1)..]);
            vector[writer] = new VectorEntry(actor, 0);
        }

        if (count >= Pruning.PruneFrom) return null;
        vector[writer] = new VectorEntry(actor, vector[writer].Counter + 1);
        return RecordCodec.EncodePlain(vector[..count], writer, request.Content(TimestampAfter(before.Timestamp, request)));
    }

    /// <summary>Merges a record from another replica.</summary>
    public WriteOutcome Store(Token token, Record? stored, Record incoming)
    {
        AdvanceEpochsIfDataLost(ActorOf(token), stored, incoming.Vector);
        if (PrunedFrom(token, stored) is { IsEmpty: false } pruned) incoming = incoming.Without(pruned);
        if (stored is null) return new WriteOutcome(incoming, IsChanged: true);
        if (Supersedes(incoming, stored)) return new WriteOutcome(incoming, IsChanged: true);
        var merged = Record.Merge(stored, incoming);
        return new WriteOutcome(merged, IsChanged: !merged.Equals(stored));
    }

    /// <summary>
    /// The fast path for a plain overwrite, which avoids decoding either record. Returns true if the incoming record completely replaces
    /// the stored one, and false if <see cref="Store"/> must decide.
    /// </summary>
    /// <param name="token">The key's token.</param>
    /// <param name="stored">The encoded stored record; empty for none.</param>
    /// <param name="incoming">The encoded incoming record.</param>
    public bool IsOverwrite(Token token, ReadOnlySpan<byte> stored, ReadOnlySpan<byte> incoming)
    {
        var entries = default(PlainRecord.EntryBuffer);
        return PlainRecord.TryRead(incoming, entries, out var next) && IsOverwrite(token, stored, next);
    }

    /// <summary>The same check for an incoming record that has already been read.</summary>
    public bool IsOverwrite(Token token, ReadOnlySpan<byte> stored, scoped in PlainRecord next)
    {
        if (!Purges.PrunedOf(token).IsEmpty) return false;
        var actor = ActorOf(token);
        if (stored.IsEmpty) return next.CounterOf(actor) == 0;
        var entries = default(PlainRecord.EntryBuffer);
        return PlainRecord.TryRead(stored, entries, out var before)
            && next.CounterOf(actor) <= before.CounterOf(actor) && next.Supersedes(before);
    }

    /// <summary>
    /// <see cref="IsOverwrite(Token, ReadOnlySpan{byte}, ReadOnlySpan{byte})"/> for a stored record that is known to be the incoming one's
    /// direct predecessor (<see cref="StoredDigests.ConfirmPredecessor"/>). It lacks only the incoming dot, which must not be a lost one.
    /// </summary>
    public bool IsOverwriteOfPredecessor(Token token, ReadOnlySpan<byte> incoming)
    {
        var entries = default(PlainRecord.EntryBuffer);
        return Purges.PrunedOf(token).IsEmpty && PlainRecord.TryRead(incoming, entries, out var next) && next.Dot.Actor != ActorOf(token);
    }

    /// <summary>
    /// True if a purge may remove a record: it matches the record that all replicas reported, all of its versions are deleted or expired,
    /// and no later purge has started.
    /// </summary>
    /// <param name="rowKey">The row key.</param>
    /// <param name="stored">The stored record, if any.</param>
    /// <param name="remove">The purge request.</param>
    /// <param name="proposer">For a strong key, the proposer of the accepted ballot (<see cref="RegisterCodec.PurgeHashOf"/>).</param>
    public bool MayRemove(ReadOnlySpan<byte> rowKey, Record? stored, RemoveRequest remove, ulong proposer = 0) =>
        stored is not null
        && Purges.NumberOf(RowKey.TokenOf(rowKey)) == remove.PurgeNumber
        && stored.IsGone(remove.ExpiredBy)
        && (stored.Hash(rowKey[RowKey.TokenBytes..]) ^ proposer) == remove.Hash;

    /// <summary>Returns the record with its version vector and expired marks pruned, or null if nothing changes.</summary>
    public Record? Pruned(ReadOnlySpan<byte> rowKey, Record? stored, PruneRequest prune)
    {
        if (stored is null || Purges.NumberOf(RowKey.TokenOf(rowKey)) != prune.PurgeNumber) return null;
        var isUnchanged = stored.Hash(rowKey[RowKey.TokenBytes..]) == prune.Hash;
        var pruned = (isUnchanged ? stored.WithoutForgettableCopies(prune.Expired) : stored).Without(prune.Actors);
        return ReferenceEquals(pruned, stored) ? null : pruned;
    }

    /// <summary>
    /// Call before removing a record. If it has dots from the partition's current dot epoch, this closes the epoch, so that no dot is
    /// assigned twice.
    /// </summary>
    public void BeforeRemoving(Token token, Record stored)
    {
        if (HasOpenEpoch(token, stored)) _epochs.AdvancePartitionEpoch(token);
    }

    /// <summary>True if <see cref="BeforeRemoving"/> would close an epoch.</summary>
    public bool HasOpenEpoch(Token token, Record stored) => stored.Vector.CounterOf(ActorOf(token)) > 0;

    /// <summary>True if the vector has a dot of this replica's current epoch that the stored record lacks.</summary>
    public bool ProvesDataLoss(Token token, Record? stored, VersionVector incoming) => LacksDot(ActorOf(token), stored, incoming);

    /// <summary>Closes all of the store's dot epochs.</summary>
    public void AfterDataLoss() => _epochs.AdvanceAllEpochs();

    /// <summary>Call before removing all records in a range. Closes the range's dot epochs unconditionally.</summary>
    public void BeforeRemovingRange(TokenRange range) => _epochs.AdvanceRangeEpochs(range);

    /// <summary>
    /// True if the merged record has <see cref="RetryMarks"/> that the incoming record lacks, or if the incoming version survives in it
    /// next to siblings that its writer has not seen. Duplicates of the same write do not count as unseen.
    /// </summary>
    public static bool HasUnseen(Record incoming, Record stored)
    {
        if (RetryMarks.AnyMissing(incoming, stored)) return true;
        if (stored.Siblings.Length == 1) return false;
        var (survives, isUnseen) = (false, false);
        foreach (var sibling in stored.Siblings)
        {
            if (incoming.Vector.Covers(sibling.Dot)) survives = true;
            else isUnseen |= !incoming.Siblings.Any(sibling.IsSameWriteAs);
        }

        return survives && isUnseen;
    }

    /// <summary>
    /// True if a merge would yield just the incoming record, as in a plain overwrite: its vector descends from the stored one, all of its
    /// versions are new, and the stored record tracks no retried writes.
    /// </summary>
    private static bool Supersedes(Record incoming, Record stored)
    {
        if (!stored.SupersededCopies.IsEmpty || !incoming.Vector.Descends(stored.Vector)) return false;
        foreach (var sibling in stored.Siblings)
        {
            if (sibling.WriteId.IsRetry) return false;
        }

        foreach (var sibling in incoming.Siblings)
        {
            if (stored.Vector.Covers(sibling.Dot)) return false;
        }

        return true;
    }

    /// <summary>Adds a version to a record, and a <see cref="ClockLeads">mark</see> if the record's timestamps miss a stamp.</summary>
    private static Record Supersede(Record? stored, VersionVector past, Dot ownDot, Sibling written, ulong registerStamp)
    {
        var lead = NewLeadOf(stored, written, registerStamp);
        if (lead == 0) return Record.Supersede(stored, past, ownDot, written);

        var version = written with { Dot = DotAfter(written.Dot) };
        return ClockLeads.Mark(Record.Supersede(stored, past, ownDot, version), written.Dot, lead);
    }

    /// <summary>The lead that needs a mark, which takes the write's dot and moves the write to the next one; 0 if there is none.</summary>
    private static long NewLeadOf(Record? stored, Sibling written, ulong registerStamp)
    {
        var writtenAt = written.Timestamp.UnixMilliseconds;
        var lead = Math.Max(ClockLeads.LeadOf(written.WriteId.Number, writtenAt), ClockLeads.LeadOf(registerStamp, writtenAt));
        return lead > ClockLeads.HighestIn(stored) ? lead : 0;
    }

    private static Dot DotAfter(Dot dot) => dot with { Counter = dot.Counter + 1 };

    private HybridTimestamp TimestampAfter(HybridTimestamp superseded, AssignDotRequest request) =>
        _clock.Next(superseded > request.EarliestTimestamp ? superseded : request.EarliestTimestamp);

    private bool HasProtectedVersion(Record stored, Sibling? written, AssignDotRequest request)
    {
        foreach (var sibling in stored.Siblings)
        {
            if (IsProtected(sibling.Dot, sibling.Timestamp, request) && written?.IsSameWriteAs(sibling) != true) return true;
        }

        return false;
    }

    /// <summary>True if a version may have been written after an overdue attempt was sent. Other nodes' clocks may be behind.</summary>
    private bool IsProtected(Dot dot, HybridTimestamp timestamp, AssignDotRequest request) =>
        timestamp.UnixMilliseconds + (dot.Actor.Replica == _self ? 0 : ClockMonitor.ToleranceMilliseconds) >= request.ProtectedSince;

    /// <summary>Counts the live values that a write superseded.</summary>
    private static int CountSuperseded(Record stored, Record written, long? expiredBy) => stored.Versions.Count(version =>
        !version.IsTombstone && version.DroppedValueHash is null && !(version.ExpiresAtUnixMilliseconds <= expiredBy)
        && written.Siblings.All(sibling => sibling.Dot != version.Dot));

    /// <summary>The entries to strip from incoming vectors. Salvage can add a sibling of a pruned actor, which needs its entry.</summary>
    private ImmutableArray<VersionActor> PrunedFrom(Token token, Record? stored)
    {
        var pruned = Purges.PrunedOf(token);
        return pruned.IsEmpty || stored is null ? pruned : pruned.RemoveRange(stored.Siblings.Select(sibling => sibling.Dot.Actor));
    }

    private VersionActor ActorOf(Token token) => new(_self, _epochs.Of(token));

    private static bool LacksDot(VersionActor actor, Record? stored, VersionVector incoming) =>
        incoming.CounterOf(actor) > (stored?.Vector.CounterOf(actor) ?? 0);

    /// <summary>Advances the store's dot epochs if the vector proves that this replica has lost one of its own dots.</summary>
    private bool AdvanceEpochsIfDataLost(VersionActor actor, Record? stored, VersionVector incoming)
    {
        if (!LacksDot(actor, stored, incoming)) return false;
        AfterDataLoss();
        return true;
    }
}
