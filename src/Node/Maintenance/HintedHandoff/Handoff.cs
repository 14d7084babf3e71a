using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A hint and the local record for its key.</summary>
/// <param name="Key">The key.</param>
/// <param name="HintHash">The hash in the hint, which was read before the record.</param>
/// <param name="RecordHash">The record's hash; 0 if there is none.</param>
/// <param name="Record">The encoded record; empty if there is none.</param>
internal sealed record HintedRecord(ReadOnlyMemory<byte> Key, ulong HintHash, ulong RecordHash, ReadOnlyMemory<byte> Record)
{
    /// <summary>Why the record cannot be read; null if it can.</summary>
    public string? Error { get; init; }
}

/// <summary>A page of hints, in the order of their rows.</summary>
/// <param name="Hints">The hints with their records.</param>
/// <param name="Next">The row key at which the next page begins; empty after the last page.</param>
internal sealed record HintPage(ImmutableArray<HintedRecord> Hints, ReadOnlyMemory<byte> Next);

/// <summary>Reads and removes a node's hints.</summary>
internal interface IHintSide
{
    /// <summary>Reads the hints in a range of rows. Each hint is read before its record.</summary>
    /// <param name="from">The first row key.</param>
    /// <param name="until">The first row key after the range.</param>
    /// <param name="limitRows">The maximum number of hints in a page.</param>
    /// <param name="limitBytes">The page ends with the record that reaches this size.</param>
    /// <param name="isWithheld">Whether to skip the hint for a token.</param>
    /// <param name="cancellation">Cancels the read.</param>
    /// <exception cref="RefusalException">The hints cannot be read.</exception>
    Task<HintPage> ReadAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, int limitRows, int limitBytes, Func<Token, bool> isWithheld,
        CancellationToken cancellation);

    /// <summary>Removes a hint that its target has acknowledged. Returns <see cref="ReplicaStored"/> once the removal is durable.</summary>
    Task<ReplicaReply> SettleAsync(RemoveHintRequest settle, CancellationToken cancellation);
}

/// <summary>The result of replaying one target's hints.</summary>
/// <param name="Records">Records that the target has acknowledged.</param>
/// <param name="Failure">The rejection that ended the replay early, or null.</param>
/// <param name="Withheld">Records that could not be delivered although others could.</param>
/// <param name="Because">The error for the first withheld record.</param>
internal readonly record struct HandoffReport(long Records, ReplicaRefusal? Failure, int Withheld = 0, string Because = "");

/// <summary>
/// Replays hints to one target, partition by partition: sends the current records, waits until they are durable on the target, then removes
/// the hints. Has no disk or network dependencies of its own.
/// </summary>
/// <remarks>
/// <para>One push is in flight at a time. Its size (<see cref="HandoffWindow"/>) grows while the target accepts pushes and halves on
/// failure, so that hint replay does not overload the target (scylladb#7886). Unacknowledged records are resent later.</para>
/// <para>A record that is unreadable or is rejected because of its content does not block the others (<see cref="RowDelivery"/>). Its hint
/// is withheld (<see cref="HintIndex.Withhold"/>).</para>
/// <para>If the partition is moving or has moved, <see cref="HintRecipients"/> decides which nodes receive the records.</para>
/// </remarks>
/// <param name="index">The node's hints.</param>
/// <param name="local">Reads and removes the hints' rows.</param>
/// <param name="send">Sends a request to another node.</param>
/// <param name="rateLimiter">Limits the rate of bytes sent.</param>
internal sealed class Handoff(HintIndex index, IHintSide local, SendToReplica send, IRateLimiter rateLimiter)
{
    /// <summary>The clock that decides when withheld hints are tried again.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The node's current ring. Records that were in flight during an ownership change are resent.</summary>
    public Func<Ring?> NewestRing { get; init; } = () => null;

    /// <summary>The purge number of a partition at this node.</summary>
    public Func<RepairRange, ulong> PurgeNumberOf { get; init; } = _ => 0;

    /// <summary>
    /// Adopts a partition's purge number from a target that rejected an older one, so that the records are reread under it.
    /// </summary>
    public Action<RepairRange, ulong> AdoptPurge { get; init; } = (_, _) => { };

    /// <summary>Runs until all of the target's existing hints are replayed or withheld, or until a failure.</summary>
    /// <param name="target">The target.</param>
    /// <param name="self">This node.</param>
    /// <param name="ring">The ring that names the owners.</param>
    /// <param name="shape">Turns partitions into the leaf ranges that peers understand.</param>
    /// <param name="window">The size of a push.</param>
    /// <param name="cancellation">Cancels the replay with an <see cref="OperationCanceledException"/>.</param>
    public async Task<HandoffReport> RunAsync(
        ReplicaId target, ReplicaId self, Ring ring, LeafShape shape, HandoffWindow window, CancellationToken cancellation)
    {
        var (records, withheld, because) = (0L, 0, "");
        var partitions = ring.Document.Partitions.Length;
        foreach (var partition in index.PartitionsOf(target, partitions))
        {
            var leaves = shape.RangeOf(partition, partitions);
            var range = shape.RepairRangeOf(leaves);
            var recipients = HintRecipients.Of(ring, partition, target, self);
            ReadOnlyMemory<byte> from = HintRow.First(target, ring.StartOf(partition));
            var last = partition == partitions - 1 ? new Token(ulong.MaxValue) : new Token(ring.StartOf(partition + 1).Value - 1);
            var until = HintRow.EndOf(target, last);
            while (!from.IsEmpty)
            {
                // Read the purge number before the records: a stale one only causes a retry, but a newer one could resurrect a purged key.
                var purgeNumber = PurgeNumberOf(range);
                HintPage page;
                try
                {
                    page = await local.ReadAsync(
                        from, until, window.Rows, window.Bytes,
                        token => index.IsWithheld(target, token, Monotonic.Milliseconds(Time)), cancellation).ConfigureAwait(false);
                }
                catch (RefusalException e)
                {
                    return Report(e.Refusal);
                }

                var errors = page.Hints.Where(hint => hint.Error is not null)
                    .ToDictionary(hint => Token.Of(hint.Key.Span), hint => hint.Error!);
                var refusal = await SendAsync(page.Hints, range, purgeNumber, recipients, errors, cancellation).ConfigureAwait(false);
                if (refusal is not null) return Report(refusal);
                if (HintRecipients.HaveChanged(ring, partition, NewestRing()))
                    return Report(new ReplicaRefusal(RefusalReason.StaleRing, "the partition's owners have changed"));
                foreach (var (token, error) in errors)
                {
                    if (withheld++ == 0) because = error;
                    index.Withhold(target, token, error, Monotonic.Milliseconds(Time));
                }

                var delivered = errors.Count == 0 ? page.Hints : page.Hints.RemoveAll(hint => errors.ContainsKey(Token.Of(hint.Key.Span)));
                if (!delivered.IsEmpty) window.Succeeded();
                if (await SettleAsync(target, delivered, cancellation).ConfigureAwait(false) is { } failure) return Report(failure);
                records += delivered.Length;
                from = page.Next;
            }
        }

        return Report(null);

        HandoffReport Report(ReplicaRefusal? failure) => new(records, failure, withheld, because);
    }

    /// <summary>Sends the deliverable records and adds the errors for the rest to <paramref name="errors"/>, keyed by token.</summary>
    private async Task<ReplicaRefusal?> SendAsync(
        ImmutableArray<HintedRecord> hints, RepairRange range, ulong purgeNumber, ImmutableArray<ReplicaId> recipients,
        Dictionary<Token, string> errors, CancellationToken cancellation)
    {
        ImmutableArray<ReplicaRow> rows =
            [.. hints.Where(hint => !hint.Record.IsEmpty).Select(hint => new ReplicaRow(RowKey.Of(hint.Key.Span), hint.Record))];
        if (rows.IsEmpty) return null;
        foreach (var recipient in recipients)
        {
            var reply = await RowDelivery.SendAsync(
                new RecordPush(range, rows) { PurgeNumber = purgeNumber },
                push => send(recipient, push, cancellation),
                (row, error) => errors[RowKey.TokenOf(row.RowKey.Span)] = error.Detail).ConfigureAwait(false);
            if (reply is ReplicaRefusal { Reason: RefusalReason.StalePurge } stale) AdoptPurge(range, stale.PurgeNumber);
            if (reply is not ReplicaStored)
            {
                return reply as ReplicaRefusal
                    ?? new ReplicaRefusal(RefusalReason.NotComparable, $"unexpected response {reply.GetType().Name}");
            }

            await rateLimiter.SpendAsync(rows.Sum(row => (long)row.RowKey.Length + row.Record.Length), cancellation).ConfigureAwait(false);
        }

        return null;
    }

    private async Task<ReplicaRefusal?> SettleAsync(ReplicaId target, ImmutableArray<HintedRecord> hints, CancellationToken cancellation)
    {
        var replies = await Task.WhenAll(hints.Select(
            hint => local.SettleAsync(new RemoveHintRequest(hint.Key, target, hint.HintHash, hint.RecordHash), cancellation)))
            .ConfigureAwait(false);
        return replies.FirstOrDefault(reply => reply is not ReplicaStored) as ReplicaRefusal;
    }
}
