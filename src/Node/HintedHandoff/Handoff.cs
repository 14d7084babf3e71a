using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A hint with the record that this node holds under its key.</summary>
/// <param name="Key">The key.</param>
/// <param name="HintHash">The hash in the hint, which was read before the record.</param>
/// <param name="RecordHash">The record's hash; 0 if there is none.</param>
/// <param name="Record">The encoded record; empty if there is none.</param>
internal sealed record HintedRecord(ReadOnlyMemory<byte> Key, ulong HintHash, ulong RecordHash, ReadOnlyMemory<byte> Record)
{
    /// <summary>Why the record cannot be read; null if it can.</summary>
    public string? Fault { get; init; }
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
    /// <param name="limitRows">The most hints in a page.</param>
    /// <param name="limitBytes">The page ends with the record that reaches this size.</param>
    /// <param name="isWithheld">Whether the hint of a token is to be left out.</param>
    /// <param name="cancellation">Ends it early.</param>
    /// <exception cref="RepairException">The hints cannot be read.</exception>
    Task<HintPage> ReadAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, int limitRows, int limitBytes, Func<Token, bool> isWithheld, CancellationToken cancellation);

    /// <summary>Removes the hint of a record that its target has acknowledged. Answered by <see cref="ReplicaStored"/> when that is durable.</summary>
    Task<ReplicaReply> SettleAsync(SettleHint settle, CancellationToken cancellation);
}

/// <summary>The result of handing over one target's hints.</summary>
/// <param name="Records">Records that the target has acknowledged.</param>
/// <param name="Failure">The refusal that ended it early; null for none.</param>
/// <param name="Withheld">Records that could not be delivered although others could.</param>
/// <param name="Because">Why the first of them could not.</param>
internal readonly record struct HandoffReport(long Records, ReplicaRefusal? Failure, int Withheld = 0, string Because = "");

/// <summary>
/// Hinted handoff to one target, partition by partition: sends the records as they are now, waits until they are durable there, then removes the
/// hints. Plain code between two sides.
/// </summary>
/// <remarks>
/// <para>One push is under way at a time. Its size is the window (<see cref="HandoffWindow"/>), which grows while the target accepts pushes and halves
/// when it does not, so that handoff never fills a target to its limit (scylladb#7886). Records that were not acknowledged are sent again later.</para>
/// <para>A record that cannot be read, or is refused because of its content, does not hold up the others (<see cref="RowDelivery"/>): its hint is
/// withheld (<see cref="HintIndex.Withhold"/>).</para>
/// <para>If the partition moves or has moved, <see cref="HintRecipients"/> says which nodes get the records.</para>
/// </remarks>
/// <param name="index">The node's hints.</param>
/// <param name="near">Reads and removes the hints' rows.</param>
/// <param name="ask">Sends a request to another node.</param>
/// <param name="pace">Limits the rate of bytes sent.</param>
internal sealed class Handoff(HintIndex index, IHintSide near, AskReplica ask, IRateLimiter pace)
{
    /// <summary>The clock that decides when withheld hints are tried again.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The node's present ring. Records sent while the owners changed are sent again.</summary>
    public Func<Ring?> NewestRing { get; init; } = () => null;

    /// <summary>The purge number of a partition at this node.</summary>
    public Func<RepairRange, ulong> PurgeNumberOf { get; init; } = _ => 0;

    /// <summary>Adopts a partition's purge number from a target that refused an older one, so that the records are read again under it.</summary>
    public Action<RepairRange, ulong> AdoptPurge { get; init; } = (_, _) => { };

    /// <summary>Runs until every hint that the target had at the beginning is handed over or withheld, or until a failure.</summary>
    /// <param name="target">The target.</param>
    /// <param name="self">This node.</param>
    /// <param name="ring">The ring that names the owners.</param>
    /// <param name="shape">Turns partitions into the leaf ranges that peers understand.</param>
    /// <param name="window">The size of a push.</param>
    /// <param name="cancellation">Ends it early: <see cref="OperationCanceledException"/>.</param>
    public async Task<HandoffReport> RunAsync(
        ReplicaId target, ReplicaId self, Ring ring, LeafShape shape, HandoffWindow window, CancellationToken cancellation)
    {
        var (records, withheld, because) = (0L, 0, "");
        var partitions = ring.Document.Partitions.Length;
        foreach (var partition in index.PartitionsOf(target, partitions))
        {
            var leaves = shape.RangeOf(partition, partitions);
            var range = new RepairRange((uint)leaves.From, (uint)leaves.Until, (uint)shape.LeafBits);
            var recipients = HintRecipients.Of(ring, partition, target, self);
            ReadOnlyMemory<byte> from = HintRow.First(target, ring.StartOf(partition));
            var last = partition == partitions - 1 ? new Token(ulong.MaxValue) : new Token(ring.StartOf(partition + 1).Value - 1);
            var until = HintRow.EndOf(target, last);
            while (!from.IsEmpty)
            {
                // Read before the records are: with a purge number that is too low they are refused and read again, with one that is too high
                // they would be accepted wrongly.
                var purgeNumber = PurgeNumberOf(range);
                HintPage page;
                try
                {
                    page = await near.ReadAsync(
                        from, until, window.Rows, window.Bytes, token => index.IsWithheld(target, token, Monotonic.Milliseconds(Time)), cancellation)
                        .ConfigureAwait(false);
                }
                catch (RepairException e)
                {
                    return Report(e.Refusal);
                }

                var faults = page.Hints.Where(hint => hint.Fault is not null).ToDictionary(hint => Token.Of(hint.Key.Span), hint => hint.Fault!);
                if (await SendAsync(page.Hints, range, purgeNumber, recipients, faults, cancellation).ConfigureAwait(false) is { } refusal) return Report(refusal);
                if (HintRecipients.HaveChanged(ring, partition, NewestRing())) return Report(new ReplicaRefusal(RefusalReason.StaleRing, "the partition's owners have changed"));
                foreach (var (token, fault) in faults)
                {
                    if (withheld++ == 0) because = fault;
                    index.Withhold(target, token, fault, Monotonic.Milliseconds(Time));
                }

                var delivered = faults.Count == 0 ? page.Hints : page.Hints.RemoveAll(hint => faults.ContainsKey(Token.Of(hint.Key.Span)));
                if (!delivered.IsEmpty) window.Succeeded();
                if (await SettleAsync(target, delivered, cancellation).ConfigureAwait(false) is { } failure) return Report(failure);
                records += delivered.Length;
                from = page.Next;
            }
        }

        return Report(null);

        HandoffReport Report(ReplicaRefusal? failure) => new(records, failure, withheld, because);
    }

    /// <summary>Sends the records that can be delivered. Adds to <paramref name="faults"/>, by token, why the others cannot.</summary>
    private async Task<ReplicaRefusal?> SendAsync(
        ImmutableArray<HintedRecord> hints, RepairRange range, ulong purgeNumber, ImmutableArray<ReplicaId> recipients, Dictionary<Token, string> faults,
        CancellationToken cancellation)
    {
        ImmutableArray<ReplicaRow> rows =
            [.. hints.Where(hint => !hint.Record.IsEmpty).Select(hint => new ReplicaRow(RowKey.Of(hint.Key.Span), hint.Record))];
        if (rows.IsEmpty) return null;
        foreach (var recipient in recipients)
        {
            var reply = await RowDelivery.SendAsync(
                new RecordPush(range, rows) { PurgeNumber = purgeNumber },
                push => ask(recipient, push, cancellation),
                (row, fault) => faults[RowKey.TokenOf(row.RowKey.Span)] = fault.Detail).ConfigureAwait(false);
            if (reply is ReplicaRefusal { Reason: RefusalReason.StalePurge } stale) AdoptPurge(range, stale.PurgeNumber);
            if (reply is not ReplicaStored)
                return reply as ReplicaRefusal ?? new ReplicaRefusal(RefusalReason.NotComparable, $"the answer was a {reply.GetType().Name}");
            await pace.SpendAsync(rows.Sum(row => (long)row.RowKey.Length + row.Record.Length), cancellation).ConfigureAwait(false);
        }

        return null;
    }

    private async Task<ReplicaRefusal?> SettleAsync(ReplicaId target, ImmutableArray<HintedRecord> hints, CancellationToken cancellation)
    {
        var replies = await Task.WhenAll(hints.Select(
            hint => near.SettleAsync(new SettleHint(hint.Key, target, hint.HintHash, hint.RecordHash), cancellation))).ConfigureAwait(false);
        return replies.FirstOrDefault(reply => reply is not ReplicaStored) as ReplicaRefusal;
    }
}
