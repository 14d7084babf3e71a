namespace AkkaKv.Protocol;

/// <summary>The result of a <see cref="MergeableWrite"/>.</summary>
/// <param name="State">The encoded state of the new sibling, which supersedes all others.</param>
/// <param name="ExpiresAtUnixMilliseconds">Its expiry.</param>
/// <param name="Evictions">How many write IDs or pending removals were forgotten early, because there were too many.</param>
/// <param name="Failure">Why the update was rejected; the other members are then empty.</param>
internal readonly record struct MergeableOutcome(
    ReadOnlyMemory<byte> State, long? ExpiresAtUnixMilliseconds, int Evictions, RequestFailure? Failure)
{
    /// <summary>True if the key still has no value, because the updates only removed something or had been applied before.</summary>
    public bool IsTombstone { get; init; }

    public static MergeableOutcome Rejected(RequestFailure failure) => new(default, null, 0, failure);

    /// <summary>Fills in the contents of the new sibling.</summary>
    public Sibling ApplyTo(Sibling written) =>
        written with { Value = State, ExpiresAtUnixMilliseconds = ExpiresAtUnixMilliseconds, IsTombstone = IsTombstone };
}

/// <summary>Applies updates of an ordinary key, at the replica that assigns their dots. Pure.</summary>
internal sealed record MergeableWrite
{
    /// <summary>The most removals that a value keeps for additions that have not arrived.</summary>
    public const int PendingRemovalLimit = 1024;

    /// <summary>The update and its followers, with write IDs.</summary>
    public required MergeableUpdate Update { get; init; }

    /// <summary>The dot of the new sibling, and of the last update. The others get the counters before it.</summary>
    public required Dot Dot { get; init; }

    /// <summary>Later than the timestamps of all stored siblings.</summary>
    public required HybridTimestamp Timestamp { get; init; }

    /// <summary>Unix time in milliseconds.</summary>
    public required long Now { get; init; }

    public required int ValueBytesLimit { get; init; }

    /// <summary>What the client has seen; null if its removals apply to everything that is stored.</summary>
    public VersionVector? Context { get; init; }

    public ConflictPolicy Policy { get; init; }

    /// <summary>True if all members are in contact, so that other attempts of earlier updates have arrived.</summary>
    public bool IsSettled { get; init; } = true;

    /// <summary>False while the cluster may not store expired generations, or a history in a tombstone.</summary>
    public bool KeepsHistory { get; init; } = true;

    /// <summary>The highest stamp of an update that may have been applied, although the record does not remember it.</summary>
    public ulong ForgottenUpTo { get; init; }

    private long NowSeconds => Now / 1000;

    public MergeableOutcome Apply(Record? stored)
    {
        var partial = DecodeTouched(stored);
        var (before, unfit) = partial is null ? UpdateTarget.Find(stored, Update.Type, Policy, Now) : (partial, null);
        if (before is null) return MergeableOutcome.Rejected(unfit!);

        var known = before.State.Writes.Forgetting(ForgottenUpTo, Now);
        var past = stored?.Vector ?? VersionVector.Empty;
        var after = before with { State = Expire(before.State with { Writes = known }, past) };
        var marked = stored is { SupersededCopies.IsEmpty: false } ? UpdateMarks.In(stored).Select(mark => mark.Key).ToHashSet() : null;
        for (var index = 0; index <= Update.Followers.Length; index++)
        {
            var update = index == 0 ? Update : Update.Followers[index - 1];
            var dot = Dot with { Counter = Dot.Counter - (ulong)(Update.Followers.Length - index) };
            var key = WriteKey.Of(update.WriteId!.Value);
            var isRepeat = after.State.Writes.Contains(key) || marked?.Contains(key) == true;
            if (!isRepeat && update.WriteId.Value.IsRetry && known.MayHaveForgotten(key))
                return MergeableOutcome.Rejected(RequestTimeout.OfExpiredWriteId());
            after = isRepeat ? Repeat(after, update, dot) : Change(after, update, dot, stored);
        }

        var bounded = Storable(after);
        var lineage = before.State.Lineage.Advance(Dot, past);
        var encoded = StateCodec.Encode(bounded with { Lineage = partial is null ? lineage.Retain(bounded) : lineage });
        if (after.IsLive && CheckLimits(stored, before, bounded, encoded) is { } failure) return MergeableOutcome.Rejected(failure);
        var evictions = CountRemembered(after.State) - CountRemembered(bounded);
        return new MergeableOutcome(encoded, after.ExpiresAt, evictions, Failure: null) { IsTombstone = after.IsMissing };
    }

    private static int CountRemembered(MergeableState state) => state.Writes.Entries.Length + state.PendingRemovals.Length;

    /// <summary>The state within its limits, and in a format that the cluster may store.</summary>
    private MergeableState Storable(UpdateTarget target)
    {
        var state = target.State;
        return state with
        {
            LiveSince = KeepsHistory && target.ExpiresAt is not null ? state.LiveSince : null,
            Expired = KeepsHistory ? Generation.WithinLimits(state.Expired, ValueBytesLimit) : [],
            Writes = state.Writes.WithinLimit(),
            PendingRemovals = state.PendingRemovals.Length <= PendingRemovalLimit
                ? state.PendingRemovals
                : [.. state.PendingRemovals.OrderBy(removal => removal.AppliedAt).TakeLast(PendingRemovalLimit)],
        };
    }

    /// <summary>
    /// In the usual case, decodes only the elements that the updates name. Returns null unless this actor wrote the only sibling, so the
    /// lineage sheds its unused actors whenever it may gain one.
    /// </summary>
    private UpdateTarget? DecodeTouched(Record? stored)
    {
        if (Update is UpdateCounter || stored?.Siblings is not [var only] || only.Dot.Actor != Dot.Actor) return null;
        if (only.ContentType != Update.Type.ContentType() || only.IsDeletedAt(DateTimeOffset.FromUnixTimeMilliseconds(Now))) return null;
        var state = StateCodec.TryDecode(Update.Type, only.Value, ElementEdits.TouchedNames(Update));
        return state?.Lineage.IndexOf(Dot.Actor) >= 0 ? UpdateTarget.Of(new MergedVersion(only, state), isLive: true) : null;
    }

    /// <summary>Drops what merges no longer need.</summary>
    private MergeableState Expire(MergeableState state, VersionVector past)
    {
        var expiredBefore = state.Writes.ExpiredBefore(NowSeconds, IsSettled);
        return state with
        {
            Writes = state.Writes.At(NowSeconds, IsSettled),
            Shares = CounterShare.WithoutPruned(state.Shares, state.Lineage, actor => past.CounterOf(actor) == 0),
            Expired = Array.FindAll(state.Expired, generation => generation.Until / 1000 >= expiredBefore),
            PendingRemovals = Array.FindAll(
                state.PendingRemovals, removal => removal.AppliedAt >= expiredBefore && !past.Descends(removal.Context)),
        };
    }

    /// <summary>A repeat changes nothing, but still takes a dot, which replicates the first attempt.</summary>
    private UpdateTarget Repeat(UpdateTarget target, MergeableUpdate update, Dot dot)
    {
        if (target.IsMissing && !KeepsHistory) target = Create(target, update);
        var state = target.State with { Writes = target.State.Writes.WithRetryOf(WriteKey.Of(update.WriteId!.Value)) };
        return target with { State = target.IsMissing ? state : AddToCounter(state, dot, amount: 0) };
    }

    private UpdateTarget Change(UpdateTarget target, MergeableUpdate update, Dot dot, Record? stored)
    {
        if (target.IsLive)
        {
            if (!update.KeepsExpiry && ExpiryOf(update) is { } expiresAt) target = target with { ExpiresAt = expiresAt };
        }
        else if (!update.OnlyRemoves || (target.IsMissing && !KeepsHistory))
        {
            target = Create(target, update);
        }

        return target with { State = Edit(target.State, update, dot, stored) };
    }

    private UpdateTarget Create(UpdateTarget target, MergeableUpdate update) => target.Create(Now) with { ExpiresAt = ExpiryOf(update) };

    private long? ExpiryOf(MergeableUpdate update) =>
        update.TimeToLive is { } time ? Now + (long)Math.Ceiling(time.TotalMilliseconds) : null;

    private MergeableState Edit(MergeableState state, MergeableUpdate update, Dot dot, Record? stored)
    {
        var id = update.WriteId!.Value;
        var amount = (update as UpdateCounter)?.Add ?? 0;
        var earlierWrites = state.Writes;
        state = state with { Writes = earlierWrites.With(new RecentWrite(WriteKey.Of(id), dot, NowSeconds, amount, id.IsRetry)) };
        if (update is UpdateCounter) return AddToCounter(state, dot, amount);

        var retry = id.IsRetry ? new RetriedUpdate(WriteKey.Of(id), earlierWrites) : null;
        if (!update.Removals.IsEmpty) state = Remove(state, ElementEdits.RemovedNames(update), retry, stored);
        var written = ElementEdits.Written(update, dot, Timestamp);
        return state with { Elements = retry is null ? ElementEdits.Put(state.Elements, written) : retry.Put(state.Elements, written) };
    }

    private MergeableState Remove(MergeableState state, ReadOnlyMemory<byte>[] names, RetriedUpdate? retry, Record? stored)
    {
        if (Context is not { } context) return state.Remove(names, element => retry is null || !retry.Precedes(element));
        Invariant.Assert(Update.Followers.IsEmpty);
        if (stored is not null)
        {
            var duplicates = new DuplicateAttempts(stored, state.Writes.Entries);
            var lineage = state.Lineage;
            state = state.Remove(names, element => duplicates.HasSeen(context, element.Dot, lineage));
        }

        if ((stored?.Vector ?? VersionVector.Empty).Descends(context)) return state;
        return state with { PendingRemovals = [.. state.PendingRemovals, new PendingRemoval(Dot, NowSeconds, context, names)] };
    }

    /// <summary>Every write of a counter extends its actor's share, because a merge takes a missing part for deleted.</summary>
    private static MergeableState AddToCounter(MergeableState state, Dot dot, long amount)
    {
        if (state.Type != MergeableType.Counter) return state;
        var index = Array.FindIndex(state.Shares, share => share.Actor == dot.Actor);
        if (index < 0) return state with { Shares = [.. state.Shares.Append(CounterShare.Begin(dot, amount)).OrderBy(one => one.Actor)] };

        CounterShare[] shares = [.. state.Shares];
        shares[index] = shares[index].Add(dot.Counter, amount, state.Writes.HasOutage);
        if (shares[index].Canceled.Length > 0)
        {
            var remembered = state.Writes.Entries.Where(write => write.Dot.Actor == dot.Actor).Select(write => write.Dot.Counter);
            shares[index] = shares[index].FinalizeBelow(remembered.Append(dot.Counter).Min());
        }

        return state with { Shares = shares };
    }

    private RequestFailure? CheckLimits(Record? stored, UpdateTarget before, MergeableState after, byte[] encoded)
    {
        if (after.Type == MergeableType.Counter) return MergeableLimits.CheckSum(before.IsLive ? before.State.Number : 0, after.Number);
        if (!MergeableJson.MayExceed(encoded, ValueBytesLimit)) return null;

        // The states may be only partly decoded.
        var bytesBefore = before.IsLive ? MergeableJson.Measure(UpdateTarget.Find(stored, after.Type, Policy, Now).Target!.State) : 0;
        return MergeableLimits.CheckSize(bytesBefore, MergeableJson.Measure(StateCodec.TryDecode(after.Type, encoded)!), ValueBytesLimit);
    }
}
