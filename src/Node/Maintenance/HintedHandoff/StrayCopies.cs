using System.Collections.Concurrent;
using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A snapshot of a node's records.</summary>
internal interface ICopySnapshot : IDisposable
{
    /// <summary>The keys and record hashes in a range. Reads the disk on the thread that enumerates them.</summary>
    IEnumerable<(ReadOnlyMemory<byte> Key, ulong Hash)> Records(TokenRange range);
}

/// <summary>Reads and removes a node's stray copies and hint ranges.</summary>
internal interface ICopySide
{
    /// <summary>True if the node has a record in a range. Reads the disk on the calling thread.</summary>
    bool HoldsAny(TokenRange range);

    /// <summary>Stores a hint range; durable when it completes.</summary>
    Task WriteRangeAsync(ReplicaId target, HintedRange range);

    /// <summary>Removes the individual hints in a range. Returns null on success. After a rejection, some may remain.</summary>
    Task<ReplicaRefusal?> DropHintsAsync(ReplicaId target, HintedRange range);

    /// <summary>Removes a hint range; durable when it completes.</summary>
    Task RemoveRangeAsync(ReplicaId target, HintedRange range);

    ICopySnapshot TakeSnapshot();

    /// <summary>Waits until all accepted writes are durable. Returns <see cref="ReplicaStored"/> or a rejection.</summary>
    Task<ReplicaReply> SettleStoresAsync(CancellationToken cancellation);

    /// <summary>Removes a stray copy if nothing needs it: <see cref="ReplicaStored"/> when that is durable.</summary>
    Task<ReplicaReply> SettleAsync(RemoveHintRequest settle, CancellationToken cancellation);
}

/// <summary>
/// Hands off stray copies one partition at a time, both those covered by a hint range and those with no hint. A one-way exchange sends the
/// owners their missing records, and the copies are then removed. Has no disk or network dependencies of its own.
/// </summary>
/// <remarks>
/// <para>A copy is removed only if it is unchanged since the exchange began and nothing else needs it. Copies stored in the meantime
/// therefore stay, and rows need no write timestamp.</para>
/// <para>A hint range is settled in five steps: resume storing individual hints for new writes that the target misses, wait for commits in
/// flight, send the records that the target lacks in an exchange, remove the copies, and remove the range.</para>
/// </remarks>
/// <param name="hints">The node's hints.</param>
/// <param name="self">This node.</param>
/// <param name="side">Its rows.</param>
/// <param name="exchange">Runs exchanges.</param>
/// <param name="time">The clock that timestamps new ranges.</param>
internal sealed class StrayCopies(HintIndex hints, ReplicaId self, ICopySide side, IPartitionExchange exchange, TimeProvider time)
{
    /// <summary>How many copies are removed together.</summary>
    private const int AtOnce = 256;

    /// <summary>The most ranges that are settled at once for a remote target, where each takes several round trips.</summary>
    private const int RemoteRangesAtOnce = 8;

    /// <inheritdoc cref="Handoff.NewestRing"/>
    public required Func<Ring?> NewestRing { get; init; }

    /// <inheritdoc cref="Handoff.Remote"/>
    public RemoteReplay? Remote { get; init; }

    /// <summary>True if this node has a record of a partition that it does not own. Reads the disk on the calling thread.</summary>
    public bool HoldsAny(Ring ring, int partition) => !IsWriter(ring, partition) && side.HoldsAny(ring.RangeOf(partition));

    /// <summary>
    /// Sends a partition's owners the stray copies that they lack, then removes the copies that no hint needs. Copies that arrived in the
    /// meantime stay. Returns null on success.
    /// </summary>
    public async Task<ReplicaRefusal?> HandOffAsync(Ring ring, int partition, CancellationToken cancellation)
    {
        if (IsWriter(ring, partition)) return null;
        return await GiveAndRemoveAsync(ring, partition, ring.WriteOwnerIdsOf(partition), () => { }, cancellation).ConfigureAwait(false);
    }

    /// <summary>Collapses the largest group of hints, by target and partition, into a hint range.</summary>
    /// <returns>False if there are no hints that could be replaced now.</returns>
    public async Task<bool> CollapseAsync(Ring ring)
    {
        if (hints.Largest(ring.Document.Partitions.Length) is not var (target, partition)) return false;
        var tokens = ring.RangeOf(partition);
        var range = new HintedRange(tokens.First, tokens.Last, time.GetUtcNow().ToUnixTimeMilliseconds());
        return await TryStoreRangeAsync(target, range).ConfigureAwait(false);
    }

    /// <summary>Collapses a target's individual hints into one range per partition.</summary>
    public async Task CollapseAllAsync(Ring ring, ReplicaId target)
    {
        var oldestAt = hints.PendingSince(target) ?? time.GetUtcNow().ToUnixTimeMilliseconds();
        foreach (var tokens in hints.PartitionsOf(target, ring.Document.Partitions.Length).Select(ring.RangeOf))
            await TryStoreRangeAsync(target, new HintedRange(tokens.First, tokens.Last, oldestAt)).ConfigureAwait(false);
    }

    /// <summary>Stores a hint for another member. Returns <see cref="ReplicaStored"/> once it is durable, or a rejection.</summary>
    public async Task<ReplicaReply> AcceptAsync(DelegatedHint hint)
    {
        var tokens = new TokenRange(new Token(hint.FirstToken), new Token(hint.LastToken));
        if (NewestRing() is not { } ring || !IsOwnPartition(ring, tokens) || hint.Target == self)
            return new ReplicaRefusal(RefusalReason.StaleRing, "the hint's range is not one of this node's partitions");
        var isStored = await TryStoreRangeAsync(hint.Target, new HintedRange(tokens.First, tokens.Last, hint.OldestAt))
            .ConfigureAwait(false);
        return isStored ? new ReplicaStored() : new ReplicaRefusal(RefusalReason.Overloaded, "the range is being stored or replayed");
    }

    /// <summary>Stores a hint range in place of a target's individual hints in it.</summary>
    /// <returns>False if an overlapping range is being stored or replayed.</returns>
    public async Task<bool> TryStoreRangeAsync(ReplicaId target, HintedRange range)
    {
        if (!hints.TryClaim(target, range)) return false;
        try
        {
            // An unsettled range also covers later writes, and may span more than one current partition.
            var made = hints.RangesOf(target).FirstOrDefault(held => held.First <= range.First && held.Last >= range.Last, range);
            // The range subsumes the individual hints, so it must be durable before they are removed.
            if (made == range) await side.WriteRangeAsync(target, made).ConfigureAwait(false);
            hints.Collapse(target, made);
            // Hints that could not be removed now are removed before the range is settled.
            await side.DropHintsAsync(target, made).ConfigureAwait(false);
            return true;
        }
        finally
        {
            hints.Release(target, range);
        }
    }

    /// <summary>
    /// Settles a target's hint ranges. Returns null if none remains. A range with an undeliverable record stays without blocking the
    /// others.
    /// </summary>
    public async Task<ReplicaRefusal?> SettleRangesAsync(Ring ring, ReplicaId target, CancellationToken cancellation)
    {
        var ranges = new ConcurrentQueue<HintedRange>(hints.RangesOf(target));
        var streams = Enumerable.Range(0, Math.Min(Remote?.StreamsTo(ring, target) ?? 1, RemoteRangesAtOnce));
        var results = await Task.WhenAll(streams.Select(_ => SettleNextAsync(ring, target, ranges, cancellation))).ConfigureAwait(false);
        return results.OfType<ReplicaRefusal>().OrderBy(ConcernsSomeRecords).FirstOrDefault();
    }

    private static bool ConcernsSomeRecords(ReplicaRefusal refusal) =>
        RowDelivery.IsContentError(refusal) || RowDelivery.IsSpaceError(refusal);

    private bool IsWriter(Ring ring, int partition) => ring.WriteOwnerIdsOf(partition).Contains(self);

    private bool IsOwnPartition(Ring ring, TokenRange tokens) =>
        ring.PartitionOf(tokens.First) is var partition && ring.RangeOf(partition) == tokens && IsWriter(ring, partition);

    private async Task<ReplicaRefusal?> SettleNextAsync(
        Ring ring, ReplicaId target, ConcurrentQueue<HintedRange> ranges, CancellationToken cancellation)
    {
        ReplicaRefusal? withheld = null;
        while (ranges.TryDequeue(out var range))
        {
            if (await SettleAsync(ring, target, range, cancellation).ConfigureAwait(false) is not { } refusal) continue;
            if (!ConcernsSomeRecords(refusal)) return refusal;
            withheld ??= refusal;
        }

        return withheld;
    }

    private async Task<ReplicaRefusal?> SettleAsync(Ring ring, ReplicaId target, HintedRange range, CancellationToken cancellation)
    {
        if (!hints.TryClaim(target, range)) return new ReplicaRefusal(RefusalReason.Overloaded, "the hint range is still being created");
        try
        {
            // If the range is gone, a larger one has replaced it and will be settled separately.
            return hints.RangesOf(target).Contains(range) ? await GiveAsync(ring, target, range, cancellation).ConfigureAwait(false) : null;
        }
        finally
        {
            hints.Release(target, range);
        }
    }

    private async Task<ReplicaRefusal?> GiveAsync(Ring ring, ReplicaId target, HintedRange range, CancellationToken cancellation)
    {
        // A crash or failure can leave individual hints behind. The range subsumes them.
        hints.Collapse(target, range);
        if (await side.DropHintsAsync(target, range).ConfigureAwait(false) is { } notDropped) return notDropped;
        hints.BeginSettling(target, range);
        var isSettled = false;
        try
        {
            if (await side.SettleStoresAsync(cancellation).ConfigureAwait(false) is ReplicaRefusal notSettled) return notSettled;

            ReplicaRefusal? noSpace = null;

            // The range may date from a ring with a different partition count.
            for (var partition = ring.PartitionOf(range.First); partition <= ring.PartitionOf(range.Last); partition++)
            {
                using var turn = Remote is null ? null : await Remote.TakeTurnAsync(ring, partition, target).ConfigureAwait(false);
                var recipients = HintRecipients.Of(ring, partition, target, self);
                var isLast = partition == ring.PartitionOf(range.Last) && noSpace is null;
                var refusal = await GiveAndRemoveAsync(ring, partition, recipients, () => Given(isLast), cancellation)
                    .ConfigureAwait(false);
                if (RowDelivery.IsSpaceError(refusal)) noSpace = refusal;
                else if (refusal is not null) return refusal;
            }

            if (noSpace is not null) return noSpace;
            await side.RemoveRangeAsync(target, range).ConfigureAwait(false);
            isSettled = true;
            return null;
        }
        finally
        {
            // After a failure the range is still on disk. It stays in memory too and is tried again.
            hints.EndSettling(target, range, isSettled);
        }

        void Given(bool isLast)
        {
            if (isLast) hints.Given(target, range);
        }
    }

    private async Task<ReplicaRefusal?> GiveAndRemoveAsync(
        Ring ring, int partition, ImmutableArray<ReplicaId> recipients, Action given, CancellationToken cancellation)
    {
        using var before = side.TakeSnapshot();
        ReplicaRefusal? noSpace = null;
        foreach (var recipient in recipients)
        {
            var report = await SendMissingAsync(ring, partition, recipient, cancellation).ConfigureAwait(false);
            if (report.Outcome != ExchangeOutcome.Failed) continue;
            var refusal = new ReplicaRefusal(report.Refusal ?? RefusalReason.Unreachable, report.Detail);
            if (!RowDelivery.IsSpaceError(refusal)) return refusal;
            noSpace = refusal;
        }

        if (noSpace is not null) return noSpace;
        if (HintRecipients.HaveChanged(ring, partition, NewestRing()))
            return new ReplicaRefusal(RefusalReason.StaleRing, "the partition's owners have changed");
        given();
        // A departing node may hold the whole partition, which its RangeHandoff drops at once.
        var isDroppedWhole = ring.LeaveStageOf(self) == LeaveStage.OwnsNothing && ring.PartitionAt(partition).Phase == MovePhase.None;
        if (IsWriter(ring, partition) || isDroppedWhole) return null;
        return await RemoveAsync(ring.RangeOf(partition), before, cancellation).ConfigureAwait(false);
    }

    /// <summary>An owner or a leaving node compares Merkle trees if it can, because the recipient has most of its records.</summary>
    private async Task<ExchangeReport> SendMissingAsync(Ring ring, int partition, ReplicaId recipient, CancellationToken cancellation)
    {
        var partitions = ring.Document.Partitions.Length;
        if (IsWriter(ring, partition) || ring.LeaveStageOf(self) == LeaveStage.OwnsNothing)
        {
            var report = await exchange.CompareAsync(partition, partitions, recipient, ExchangeMode.Push, cancellation)
                .ConfigureAwait(false);
            if (!report.LacksTrees) return report;
        }

        return await exchange.CompareAsync(partition, partitions, recipient, ExchangeMode.Give, cancellation).ConfigureAwait(false);
    }

    private async Task<ReplicaRefusal?> RemoveAsync(TokenRange range, ICopySnapshot before, CancellationToken cancellation)
    {
        foreach (var some in before.Records(range).Chunk(AtOnce))
        {
            var replies = await Task.WhenAll(some.Select(
                copy => side.SettleAsync(new RemoveHintRequest(copy.Key, default, 0, copy.Hash), cancellation))).ConfigureAwait(false);
            if (replies.FirstOrDefault(reply => reply is not ReplicaStored) is ReplicaRefusal refusal) return refusal;
        }

        return null;
    }
}
