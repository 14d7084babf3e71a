using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>A token range whose hints for one target were collapsed into a single entry.</summary>
/// <param name="First">The first token.</param>
/// <param name="Last">The last token, inclusive.</param>
/// <param name="At">When the entry was created, as Unix time in milliseconds.</param>
internal readonly record struct HintedRange(Token First, Token Last, long At)
{
    public bool Contains(Token token) => token >= First && token <= Last;

    /// <summary>True if the two ranges have a token in common.</summary>
    public bool Overlaps(HintedRange other) => First <= other.Last && other.First <= Last;
}

/// <summary>Statistics for the hints that a node holds for one target.</summary>
/// <param name="Target">The replica that is missing the records.</param>
/// <param name="Hints">The number of per-key hints.</param>
/// <param name="Bytes">The size of the hint rows plus the fallback copies stored with them.</param>
/// <param name="Ranges">The number of range hints, whose keys are not counted.</param>
/// <param name="OldestAt">When the oldest hint or range was created, as Unix time in milliseconds; 0 if there is none.</param>
internal sealed record HintTotals(ReplicaId Target, int Hints, long Bytes, int Ranges, long OldestAt)
{
    /// <summary>The number of hints that are withheld because their records could not be delivered.</summary>
    public int Withheld { get; init; }

    /// <summary>Why one of the withheld records could not be delivered; empty if there is none.</summary>
    public string WithheldBecause { get; init; } = "";

    /// <summary>The age of the oldest hint or range; zero if there is none.</summary>
    public TimeSpan Age(TimeProvider time) => OldestAt == 0
        ? TimeSpan.Zero
        : TimeSpan.FromMilliseconds(Math.Max(0, time.GetUtcNow().ToUnixTimeMilliseconds() - OldestAt));
}

/// <summary>What to remove after a hint's target has acknowledged a record.</summary>
/// <param name="RemovesHint">True to remove the hint.</param>
/// <param name="RemovesCopy">True to remove the local copy of the record.</param>
internal readonly record struct HintOutcome(bool RemovesHint, bool RemovesCopy);

/// <summary>
/// The in-memory index of a node's hints, for hinted handoff. For each target replica it maps a key's token to the hash that the record had
/// when the hint was created. The hints themselves are rows in the stores (<see cref="HintRow"/>). The index is rebuilt from those rows at
/// startup and decides which of them to write and remove.
/// </summary>
/// <remarks>
/// <para>A hint means that its target may be missing the record that this node held when the hint was created. If the target also misses a
/// later change, the hint is rewritten with the new hash. A hint can therefore be removed in two cases: the target has acknowledged a
/// record that was read after the hint, and the hint has not changed since; or the target has acknowledged exactly the current
/// record.</para>
/// <para>A hint whose record cannot be delivered is <em>withheld</em>. It does not block other hints or mark its target as lagging. It is
/// retried with exponential backoff, or as soon as it is rewritten.</para>
/// <para>All writes to a key share one hint per target, which takes about 30 bytes of memory. Thread-safe.</para>
/// </remarks>
internal sealed class HintIndex
{
    /// <summary>The approximate size of a hint row, including its key.</summary>
    private const int RowBytes = 96;

    private static readonly Backoff WithheldBackoff = new(60_000, 64 * 60_000);

    private readonly Lock _gate = new();
    private readonly Dictionary<ReplicaId, TargetHints> _targets = [];

    /// <summary>The targets in <see cref="_targets"/> with hints that are not withheld. Read for every request, without the lock.</summary>
    private volatile ReplicaId[] _targetIds = [];

    /// <summary>The number of hints for all targets.</summary>
    public int Count => (int)SumOf(hints => hints.Count);

    /// <summary>The size of all hints plus the fallback copies stored with them.</summary>
    public long Bytes => SumOf(hints => hints.Bytes);

    /// <summary>The memory that the per-key hints take.</summary>
    public long MemoryBytes => SumOf(hints => hints.MemoryBytes);

    /// <summary>Changes whenever a hint or range is added or removed.</summary>
    public long Version { get; private set; }

    /// <summary>The replicas for which there are hints.</summary>
    public IReadOnlyList<ReplicaId> Targets
    {
        get
        {
            lock (_gate) return [.. _targets.Keys];
        }
    }

    /// <summary>True if this node holds hints for the replica, which means that the replica has missed writes.</summary>
    public bool HoldsFor(ReplicaId replica) => Array.IndexOf(_targetIds, replica) >= 0;

    /// <summary>
    /// Since when a replica has had pending hints without interruption, as Unix time in milliseconds; null if it has none, or only withheld
    /// ones.
    /// </summary>
    public long? PendingSince(ReplicaId replica)
    {
        lock (_gate) return _targets.TryGetValue(replica, out var hints) && !hints.IsIdle ? hints.PendingSince : null;
    }

    /// <summary>The totals for each target.</summary>
    public IReadOnlyList<HintTotals> Totals
    {
        get
        {
            lock (_gate) return [.. _targets.Select(pair => pair.Value.Totals(pair.Key))];
        }
    }

    /// <summary>Loads a store's hints, reading the rows on the calling thread.</summary>
    public void Load(IStorageEngine store)
    {
        foreach (var row in store.Scan(ChangeRows.End, default))
        {
            if (!HintRow.TryRead(row.Key, out var target, out var token, out var key)) continue;
            if (!key.IsEmpty && HintRow.TryReadValue(row.Value.Span, out var hint)) Put(target, token, hint);
            else if (key.IsEmpty && HintRow.TryReadRange(row.Value.Span, out var last, out var at))
                AddRange(target, new HintedRange(token, last, at));
        }
    }

    /// <summary>Adds a hint. Returns false if a range hint already covers it, so no row needs to be written.</summary>
    public bool Put(ReplicaId target, Token token, HintValue hint)
    {
        lock (_gate)
        {
            var hints = OfTarget(target);
            if (hints.IsCollapsed(token)) return false;
            var wasIdle = hints.IsIdle;
            hints.NotePending(hint.At);
            hints.Withheld.Remove(token.Value);
            if (hints.Tokens.Put(token, new KeyHint(hint.RecordHash, hint.At, hint.CopyBytes + RowBytes))) Version++;
            if (wasIdle) NoteTargets();
            return true;
        }
    }

    /// <summary>Withholds a hint whose record could not be delivered although others could.</summary>
    /// <param name="target">The hint's target.</param>
    /// <param name="token">The key's token.</param>
    /// <param name="because">A human-readable reason.</param>
    /// <param name="now">Monotonic milliseconds.</param>
    public void Withhold(ReplicaId target, Token token, string because, long now)
    {
        lock (_gate)
        {
            if (!_targets.TryGetValue(target, out var hints) || !hints.Tokens.Contains(token)) return;
            var times = hints.Withheld.TryGetValue(token.Value, out var before) ? before.Times + 1 : 0;
            hints.Withheld[token.Value] = new WithheldHint(now + WithheldBackoff.Milliseconds(times), times, because);
            Version++;
            NoteTargets();
        }
    }

    /// <summary>True if a hint is withheld and its backoff has not elapsed.</summary>
    public bool IsWithheld(ReplicaId target, Token token, long now)
    {
        lock (_gate)
        {
            return _targets.TryGetValue(target, out var hints)
                && hints.Withheld.TryGetValue(token.Value, out var withheld) && now < withheld.Until;
        }
    }

    /// <summary>The record's hash when the hint was created; null if there is no hint.</summary>
    public ulong? HashOf(ReplicaId target, Token token)
    {
        lock (_gate)
            return _targets.TryGetValue(target, out var hints) && hints.Tokens.TryGet(token, out var hint) ? hint.Hash : null;
    }

    /// <summary>True if any target has a hint for the token.</summary>
    public bool IsHinted(Token token)
    {
        lock (_gate)
        {
            foreach (var hints in _targets.Values)
            {
                if (hints.Covers(token)) return true;
            }

            return false;
        }
    }

    /// <summary>The targets of the hints for a token.</summary>
    public IReadOnlyList<ReplicaId> TargetsOf(Token token)
    {
        lock (_gate) return [.. _targets.Where(target => target.Value.Covers(token)).Select(target => target.Key)];
    }

    /// <summary>True if there is a hint for any of these tokens.</summary>
    public bool AnyIn(Token first, Token last)
    {
        lock (_gate)
        {
            return _targets.Values.Any(hints =>
                hints.Ranges.Concat(hints.Settling).Any(range => range.First <= last && range.Last >= first)
                || hints.Tokens.AnyIn(first, last));
        }
    }

    /// <summary>Handles a target's acknowledgment: decides which rows to remove, and updates the index.</summary>
    /// <param name="settle">The record that the target has acknowledged.</param>
    /// <param name="held">The hash of the current local record; 0 if there is none.</param>
    /// <param name="isOwned">True if this node is or is becoming a replica of the key, so the record must be kept.</param>
    public HintOutcome Settle(RemoveHintRequest settle, ulong held, bool isOwned)
    {
        var token = Token.Of(settle.Key.Span);
        lock (_gate)
        {
            var removes = false;
            if (_targets.TryGetValue(settle.Target, out var hints) && hints.Tokens.TryGet(token, out var hint)
                && (hint.Hash == settle.HintHash || held == settle.RecordHash))
            {
                hints.Withheld.Remove(token.Value);
                hints.Tokens.Remove(token, token);
                Version++;
                DropIfEmpty(settle.Target, hints);
                if (hints.IsIdle) NoteTargets();
                removes = true;
            }

            // Any later change to the fallback copy would have created a hint, and no hint is left. A copy that never had a hint is removed
            // only if it is still the one that was handed off.
            return new HintOutcome(removes, !isOwned && held != 0 && (removes || held == settle.RecordHash) && !IsHinted(token));
        }
    }

    /// <summary>True if <see cref="Settle"/> could remove a fallback copy with this hash. Changes nothing.</summary>
    public bool MayRemoveCopy(RemoveHintRequest settle, ulong held)
    {
        var token = Token.Of(settle.Key.Span);
        lock (_gate)
        {
            var isSettled = held == settle.RecordHash || (_targets.TryGetValue(settle.Target, out var hints)
                && hints.Tokens.TryGet(token, out var hint) && hint.Hash == settle.HintHash);
            return isSettled && !_targets.Any(target =>
                target.Key == settle.Target ? target.Value.Ranges.Exists(range => range.Contains(token)) : target.Value.Covers(token));
        }
    }

    /// <summary>The partitions in which a target has hints, ascending.</summary>
    /// <param name="target">The target.</param>
    /// <param name="partitions">The ring's number of partitions.</param>
    /// <param name="isWithheldCounted">False to omit partitions in which all hints are withheld.</param>
    public IReadOnlyList<int> PartitionsOf(ReplicaId target, int partitions, bool isWithheldCounted = true)
    {
        lock (_gate)
        {
            if (!_targets.TryGetValue(target, out var hints)) return [];
            var withheld = isWithheldCounted
                ? null
                : hints.Withheld.Keys.CountBy(token => KeyHints.PartitionOf(new Token(token), partitions)).ToDictionary();
            var found = hints.Tokens.CountByPartition(partitions)
                .Where(group => withheld is null || withheld.GetValueOrDefault(group.Partition) < group.Count)
                .Select(group => group.Partition);
            return [.. found.Union(hints.Ranges.SelectMany(range => PartitionsIn(range, partitions))).Order()];
        }
    }

    /// <summary>The target and partition with the most hints, ignoring claimed ranges; null if there is none.</summary>
    /// <param name="partitions">The ring's number of partitions.</param>
    public (ReplicaId Target, int Partition)? Largest(int partitions)
    {
        lock (_gate)
        {
            (ReplicaId Target, int Partition)? largest = null;
            var most = 0;
            foreach (var (target, hints) in _targets)
            {
                var claimed = hints.Claimed.SelectMany(range => PartitionsIn(range, partitions)).ToHashSet();
                foreach (var (partition, count) in hints.Tokens.CountByPartition(partitions))
                {
                    if (count > most && !claimed.Contains(partition)) (largest, most) = ((target, partition), count);
                }
            }

            return largest;
        }
    }

    public IReadOnlyList<HintedRange> RangesOf(ReplicaId target)
    {
        lock (_gate) return _targets.TryGetValue(target, out var hints) ? [.. hints.Ranges] : [];
    }

    /// <summary>
    /// Claims exclusive access to a target's range until <see cref="Release"/>. Creating and replaying a range hint both need it, because
    /// they change the same row on disk. Returns false if the range overlaps an existing claim.
    /// </summary>
    public bool TryClaim(ReplicaId target, HintedRange range)
    {
        lock (_gate)
        {
            var hints = OfTarget(target);
            if (hints.Claimed.Exists(range.Overlaps)) return false;
            hints.Claimed.Add(range);
            return true;
        }
    }

    public void Release(ReplicaId target, HintedRange range)
    {
        lock (_gate)
        {
            var hints = OfTarget(target);
            hints.Claimed.Remove(range);
            DropIfEmpty(target, hints);
        }
    }

    /// <summary>
    /// Replaces a target's hints in a range, and any range hint with the same first token, with one range hint. From then on, no per-key
    /// hints are created in the range.
    /// </summary>
    public void Collapse(ReplicaId target, HintedRange range)
    {
        lock (_gate)
        {
            var hints = OfTarget(target);
            hints.NotePending(range.At);
            hints.Tokens.Remove(range.First, range.Last);
            foreach (var token in hints.Withheld.Keys.Where(token => range.Contains(new Token(token))).ToList())
                hints.Withheld.Remove(token);

            // This mirrors the disk, where a range hint's row is keyed by its target and first token.
            hints.Ranges.RemoveAll(held => held.First == range.First);
            hints.Ranges.Add(range);
            Version++;
            NoteTargets();
        }
    }

    /// <summary>Starts replaying a range hint. From now on, writes that the target misses get per-key hints again.</summary>
    public void BeginSettling(ReplicaId target, HintedRange range)
    {
        lock (_gate) OfTarget(target).Settling.Add(range);
    }

    /// <summary>The target has received every record in the range, so fallback copies that no other hint needs can be removed.</summary>
    public void Given(ReplicaId target, HintedRange range)
    {
        lock (_gate) OfTarget(target).Ranges.Remove(range);
    }

    /// <summary>Ends the replay of a range hint. The hint is removed if the replay succeeded, and kept otherwise.</summary>
    public void EndSettling(ReplicaId target, HintedRange range, bool isSettled)
    {
        lock (_gate)
        {
            var hints = OfTarget(target);
            hints.Settling.Remove(range);
            if (isSettled) hints.Ranges.Remove(range);
            else if (!hints.Ranges.Contains(range)) hints.Ranges.Add(range);
            DropIfEmpty(target, hints);
            NoteTargets();
            Version++;
        }
    }

    private void AddRange(ReplicaId target, HintedRange range)
    {
        lock (_gate)
        {
            var hints = OfTarget(target);
            hints.NotePending(range.At);
            hints.Ranges.Add(range);
            Version++;
        }
    }

    private static IEnumerable<int> PartitionsIn(HintedRange range, int partitions)
    {
        var first = KeyHints.PartitionOf(range.First, partitions);
        return Enumerable.Range(first, KeyHints.PartitionOf(range.Last, partitions) - first + 1);
    }

    private long SumOf(Func<KeyHints, long> figure)
    {
        lock (_gate) return _targets.Values.Sum(hints => figure(hints.Tokens));
    }

    private TargetHints OfTarget(ReplicaId target)
    {
        if (_targets.TryGetValue(target, out var hints)) return hints;
        _targets.Add(target, hints = new TargetHints());
        NoteTargets();
        return hints;
    }

    private void DropIfEmpty(ReplicaId target, TargetHints hints)
    {
        if (hints.Tokens.Count + hints.Ranges.Count + hints.Claimed.Count > 0 || !_targets.Remove(target)) return;
        NoteTargets();
    }

    private void NoteTargets() => _targetIds = [.. _targets.Where(target => !target.Value.IsIdle).Select(target => target.Key)];

    private readonly record struct WithheldHint(long Until, int Times, string Because);

    private sealed class TargetHints
    {
        public KeyHints Tokens { get; } = new();

        /// <summary>The tokens among <see cref="Tokens"/> whose records could not be delivered.</summary>
        public Dictionary<ulong, WithheldHint> Withheld { get; } = [];

        /// <summary>True if all hints are withheld.</summary>
        public bool IsIdle => Withheld.Count > 0 && Withheld.Count == Tokens.Count && Ranges.Count == 0;

        public List<HintedRange> Ranges { get; } = [];

        /// <summary>Ranges that are being collapsed or replayed.</summary>
        public List<HintedRange> Claimed { get; } = [];

        /// <summary>Ranges that are being replayed. Writes that the target misses in them get per-key hints again.</summary>
        public List<HintedRange> Settling { get; } = [];

        public long? PendingSince { get; private set; }

        /// <summary>Called before a hint or range with this creation time is added.</summary>
        public void NotePending(long at) => PendingSince = IsIdle ? at : Math.Min(at, PendingSince ?? at);

        public bool Covers(Token token) => Tokens.Contains(token) || Ranges.Exists(range => range.Contains(token));

        /// <summary>True if a range hint covers the token and is not being replayed.</summary>
        public bool IsCollapsed(Token token)
        {
            foreach (var range in Ranges)
            {
                if (range.Contains(token) && !Settling.Contains(range)) return true;
            }

            return false;
        }

        public HintTotals Totals(ReplicaId target)
        {
            var oldest = Tokens.OldestAt ?? long.MaxValue;
            foreach (var range in Ranges) oldest = Math.Min(oldest, range.At);
            return new HintTotals(target, Tokens.Count, Tokens.Bytes, Ranges.Count, oldest == long.MaxValue ? 0 : oldest)
            {
                Withheld = Withheld.Count,
                WithheldBecause = Withheld.Values.FirstOrDefault().Because ?? "",
            };
        }
    }
}
