namespace AkkaKv.Protocol;

/// <summary>The result of a <see cref="MergeableWrite"/>.</summary>
/// <param name="State">The encoded state of the new sibling, which supersedes all others.</param>
/// <param name="ExpiresAtUnixMilliseconds">Its expiry.</param>
/// <param name="Evictions">How many write IDs or pending removals were forgotten early, because there were too many.</param>
/// <param name="Failure">Why the update was rejected; the other members are then empty.</param>
internal readonly record struct MergeableOutcome(
    ReadOnlyMemory<byte> State, long? ExpiresAtUnixMilliseconds, int Evictions, RequestFailure? Failure)
{
    public static MergeableOutcome Rejected(RequestFailure failure) => new(default, null, 0, failure);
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

    private long NowSeconds => Now / 1000;

    public MergeableOutcome Apply(Record? stored)
    {
        var partial = DecodeTouched(stored);
        var live = LiveVersions(stored, partial);
        if (live.Exists(version => version.State?.Type != Update.Type))
            return MergeableOutcome.Rejected(new UnfitValue(UnfitValueReason.WrongType));
        var before = live.Count == 0 ? new MergeableState(Update.Type) : live[0].State!;
        var expiresAt = live.Count == 0 ? null : live[0].Version.ExpiresAtUnixMilliseconds;

        var past = stored?.Vector ?? VersionVector.Empty;
        var after = Expire(before, past);
        var marked = stored is { SupersededCopies.IsEmpty: false } ? UpdateMarks.In(stored).Select(mark => mark.Key).ToHashSet() : null;
        for (var index = 0; index <= Update.Followers.Length; index++)
        {
            var update = index == 0 ? Update : Update.Followers[index - 1];
            var dot = Dot with { Counter = Dot.Counter - (ulong)(Update.Followers.Length - index) };
            var key = WriteKey.Of(update.WriteId!.Value);
            var isRepeat = after.Writes.Contains(key) || marked?.Contains(key) == true;
            if (!isRepeat && update.WriteId.Value.IsRetry && before.Writes.MayHaveForgotten(key))
                return MergeableOutcome.Rejected(RequestTimeout.OfExpiredWriteId());

            // A repeat still takes a dot, which replicates the first attempt.
            after = isRepeat
                ? AddToCounter(after with { Writes = after.Writes.WithRetryOf(key) }, dot, amount: 0)
                : Change(after, update, dot, stored);
            if (update.TimeToLive is { } time && (!isRepeat || live.Count == 0))
                expiresAt = Now + (long)Math.Ceiling(time.TotalMilliseconds);
        }

        var bounded = WithinLimits(after);
        var lineage = before.Lineage.Advance(Dot, past);
        var encoded = StateCodec.Encode(bounded with { Lineage = partial is null ? lineage.Retain(bounded) : lineage });
        if (CheckLimits(stored, before, bounded, encoded) is { } failure) return MergeableOutcome.Rejected(failure);
        return new MergeableOutcome(encoded, expiresAt, CountRemembered(after) - CountRemembered(bounded), Failure: null);
    }

    private static int CountRemembered(MergeableState state) => state.Writes.Entries.Length + state.PendingRemovals.Length;

    private static MergeableState WithinLimits(MergeableState state) => state with
    {
        Writes = state.Writes.WithinLimit(),
        PendingRemovals = state.PendingRemovals.Length <= PendingRemovalLimit
            ? state.PendingRemovals
            : [.. state.PendingRemovals.OrderBy(removal => removal.AppliedAt).TakeLast(PendingRemovalLimit)],
    };

    /// <summary>
    /// In the usual case, decodes only the elements that the updates name. Returns null unless this actor wrote the only sibling, so the
    /// lineage sheds its unused actors whenever it may gain one.
    /// </summary>
    private MergeableState? DecodeTouched(Record? stored)
    {
        if (Update is UpdateCounter || stored?.Siblings is not [var only] || only.Dot.Actor != Dot.Actor) return null;
        if (only.ContentType != Update.Type.ContentType()) return null;
        var state = StateCodec.TryDecode(Update.Type, only.Value, ElementEdits.TouchedNames(Update));
        return state?.Lineage.IndexOf(Dot.Actor) >= 0 ? state : null;
    }

    private List<MergedVersion> LiveVersions(Record? stored, MergeableState? partial = null)
    {
        if (stored is null) return [];
        var versions = partial is null ? MergeableVersions.Merge(stored) : [new MergedVersion(stored.Siblings[0], partial)];
        if (Policy == ConflictPolicy.LastWriteWins && versions.Count > 1)
            versions = [versions.MaxBy(version => (version.Version.Timestamp, version.Version.Dot))];
        var now = DateTimeOffset.FromUnixTimeMilliseconds(Now);
        versions.RemoveAll(version => version.Version.IsDeletedAt(now));
        return versions;
    }

    /// <summary>Drops what merges no longer need.</summary>
    private MergeableState Expire(MergeableState state, VersionVector past)
    {
        var expiredBefore = state.Writes.ExpiredBefore(NowSeconds, IsSettled);
        return state with
        {
            Writes = state.Writes.At(NowSeconds, IsSettled),
            Shares = CounterShare.WithoutPruned(state.Shares, state.Lineage, actor => past.CounterOf(actor) == 0),
            PendingRemovals = Array.FindAll(
                state.PendingRemovals, removal => removal.AppliedAt >= expiredBefore && !past.Descends(removal.Context)),
        };
    }

    private MergeableState Change(MergeableState state, MergeableUpdate update, Dot dot, Record? stored)
    {
        var id = update.WriteId!.Value;
        var amount = (update as UpdateCounter)?.Add ?? 0;
        state = state with { Writes = state.Writes.With(new RecentWrite(WriteKey.Of(id), dot, NowSeconds, amount, id.IsRetry)) };
        if (update is UpdateCounter) return AddToCounter(state, dot, amount);
        if (!update.Removals.IsEmpty) state = Remove(state, ElementEdits.RemovedNames(update), stored);

        // A merge may cancel a retry, because its first attempt was removed elsewhere. What the retry had replaced would then be lost.
        var written = ElementEdits.Written(update, dot, Timestamp);
        return state with
        {
            Elements = id.IsRetry ? ElementEdits.PutBeside(state.Elements, written) : ElementEdits.Put(state.Elements, written),
        };
    }

    private MergeableState Remove(MergeableState state, ReadOnlyMemory<byte>[] names, Record? stored)
    {
        if (Context is not { } context) return state with { Elements = ElementEdits.Remove(state.Elements, names, _ => true) };
        Invariant.Assert(Update.Followers.IsEmpty);
        if (stored is not null)
        {
            var duplicates = new DuplicateAttempts(stored, state.Writes.Entries);
            var lineage = state.Lineage;
            state = state with { Elements = ElementEdits.Remove(state.Elements, names, dot => duplicates.HasSeen(context, dot, lineage)) };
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

    private RequestFailure? CheckLimits(Record? stored, MergeableState before, MergeableState after, byte[] encoded)
    {
        if (after.Type == MergeableType.Counter) return MergeableLimits.CheckSum(before.Number, after.Number);
        if (!MergeableJson.MayExceed(encoded, ValueBytesLimit)) return null;

        // The states may be only partly decoded.
        var bytesBefore = LiveVersions(stored) is [{ State: { } whole }] ? MergeableJson.Measure(whole) : 0;
        return MergeableLimits.CheckSize(bytesBefore, MergeableJson.Measure(StateCodec.TryDecode(after.Type, encoded)!), ValueBytesLimit);
    }
}
