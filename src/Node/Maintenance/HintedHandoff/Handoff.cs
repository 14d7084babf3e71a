using System.Collections.Concurrent;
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

    /// <summary>Removes acknowledged hints. Returns <see cref="ReplicaStored"/> for each one whose removal is durable.</summary>
    Task<ReplicaReply[]> SettleAsync(IReadOnlyList<RemoveHintRequest> removals, CancellationToken cancellation);
}

/// <summary>The result of replaying one target's hints.</summary>
/// <param name="Records">Records that the target has acknowledged.</param>
/// <param name="Failure">The rejection that ended the replay early, or null.</param>
/// <param name="Withheld">Records that could not be delivered although others could.</param>
/// <param name="Because">The error for the first withheld record.</param>
internal readonly record struct HandoffReport(long Records, ReplicaRefusal? Failure, int Withheld = 0, string Because = "")
{
    /// <summary>The hints of other targets that the same pushes have settled (<see cref="RemoteReplay"/>).</summary>
    public long CompanionHints { get; init; }

    /// <summary>The values that were skipped because a recipient had no space for them. Their hints remain pending.</summary>
    public long Skipped { get; init; }

    public bool WasTargetFull => Skipped > 0 || RowDelivery.IsSpaceError(Failure);

    public HandoffReport Add(HandoffReport later) =>
        new(Records + later.Records, Failure ?? later.Failure, Withheld + later.Withheld, Withheld > 0 ? Because : later.Because)
        {
            CompanionHints = CompanionHints + later.CompanionHints,
            Skipped = Skipped + later.Skipped,
        };
}

/// <summary>
/// Replays hints to one target, partition by partition: sends the current records, waits until they are durable on the target, then removes
/// the hints. Has no disk or network dependencies of its own.
/// </summary>
/// <remarks>
/// <para>Each stream has one push in flight. Its size (<see cref="HandoffWindow"/>) grows while the target accepts pushes and halves on
/// failure, so that hint replay does not overload the target (scylladb#7886). Unacknowledged records are resent later.</para>
/// <para>A record that is unreadable or is rejected because of its content does not block the others (<see cref="RowDelivery"/>). Its hint
/// is withheld (<see cref="HintIndex.Withhold"/>).</para>
/// <para>A value that a full target rejects does not block the deletes that would free its disk. Its hint stays pending, so the target
/// still counts as lagging.</para>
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

    /// <summary>The number of partitions that are replayed at once, so that the waits for the disks of both nodes overlap.</summary>
    public int Streams { get; init; } = 1;

    public BackgroundScheduler Scheduler { get; init; } = BackgroundScheduler.Unlimited;

    /// <summary>Shares pushes among the targets in another data center; null to serve every target separately.</summary>
    public RemoteReplay? Remote { get; init; }

    /// <summary>The node's current ring. Records that were in flight during an ownership change are resent.</summary>
    public required Func<Ring?> NewestRing { get; init; }

    /// <summary>The purge number of a partition at this node.</summary>
    public required Func<RepairRange, ulong> PurgeNumberOf { get; init; }

    /// <summary>
    /// Adopts a partition's purge number from a target that rejected an older one, so that the records are reread under it.
    /// </summary>
    public required Action<RepairRange, ulong> AdoptPurge { get; init; }

    /// <summary>The number of partitions that are replayed to a target at once. They share its window.</summary>
    public int StreamsTo(ReplicaId target, Ring ring) => Remote?.StreamsTo(ring, target) ?? Streams;

    /// <summary>Runs until all of the target's existing hints are replayed, withheld or skipped, or until a failure.</summary>
    /// <param name="target">The target.</param>
    /// <param name="self">This node.</param>
    /// <param name="ring">The ring that names the owners.</param>
    /// <param name="shape">Turns partitions into the leaf ranges that peers understand.</param>
    /// <param name="window">The size of a push.</param>
    /// <param name="cancellation">Cancels the replay with an <see cref="OperationCanceledException"/>.</param>
    public async Task<HandoffReport> RunAsync(
        ReplicaId target, ReplicaId self, Ring ring, LeafShape shape, HandoffWindow window, CancellationToken cancellation)
    {
        var partitions = new ConcurrentQueue<int>(index.PartitionsOf(target, ring.Document.Partitions.Length));
        window.BeginRun(Monotonic.Milliseconds(Time));
        var run = new Run(target, self, ring, shape, window);
        var streams = Enumerable.Range(0, StreamsTo(target, ring)).Select(_ => StreamAsync(run, partitions, cancellation));
        var reports = await Task.WhenAll(streams).ConfigureAwait(false);
        return reports.Aggregate((total, report) => total.Add(report));
    }

    /// <summary>Replays the next partition until none is left. A failure also ends the other streams, after their partitions.</summary>
    private async Task<HandoffReport> StreamAsync(Run run, ConcurrentQueue<int> partitions, CancellationToken cancellation)
    {
        var total = new HandoffReport(0, null);
        while (total.Failure is null && partitions.TryDequeue(out var partition))
        {
            ReadOnlyMemory<byte> from = HintRow.First(run.Target, run.Ring.StartOf(partition));
            while (!from.IsEmpty)
            {
                var page = await ReplayPageAsync(run, partition, from, cancellation).ConfigureAwait(false);
                await rateLimiter.SpendAsync(page.SentBytes, cancellation).ConfigureAwait(false);
                total = total.Add(page.Report);
                from = page.Next;
            }
        }

        partitions.Clear();
        return total;
    }

    private async Task<PageResult> ReplayPageAsync(Run run, int partition, ReadOnlyMemory<byte> from, CancellationToken cancellation)
    {
        using var turn = Remote is null ? null : await Remote.TakeTurnAsync(run.Ring, partition, run.Target).ConfigureAwait(false);
        using var slice = await Scheduler.BeginAsync(WorkClass.Recovery, cancellation).ConfigureAwait(false);
        var range = run.Shape.RepairRangeOf(run.Shape.RangeOf(partition, run.Ring.Document.Partitions.Length));

        // Read the purge number before the records: a stale one only causes a retry, but a newer one could resurrect a purged key.
        var purgeNumber = PurgeNumberOf(range);
        HintPage page;
        try
        {
            page = await local.ReadAsync(
                from, HintRow.EndOf(run.Target, run.Ring.RangeOf(partition).Last), run.Window.Rows, run.Window.Bytes,
                token => index.IsWithheld(run.Target, token, Monotonic.Milliseconds(Time)), cancellation).ConfigureAwait(false);
        }
        catch (RefusalException e)
        {
            return new(new(0, e.Refusal));
        }

        var recipients = HintRecipients.Of(run.Ring, partition, run.Target, run.Self);
        var errors = page.Hints.Where(hint => hint.Error is not null).ToDictionary(hint => Token.Of(hint.Key.Span), hint => hint.Error!);
        var rows = page.Hints.Where(hint => !hint.Record.IsEmpty).Select(hint => new ReplicaRow(RowKey.Of(hint.Key.Span), hint.Record));
        var push = new RecordPush(range, [.. rows]) { PurgeNumber = purgeNumber };
        var companions = Remote?.CompanionsOf(run.Ring, partition, run.Target, push.Rows) ?? [];
        var responses = Remote is null || push.Rows.IsEmpty
            ? []
            : await Remote.SendAsync(run.Ring, recipients.Concat(companions), push, cancellation).ConfigureAwait(false);
        var skipped = new HashSet<Token>();
        var refusal = await SendAsync(push, recipients, responses, OnRejected, run.Window.SkipsValues, cancellation).ConfigureAwait(false);
        if (refusal is not null) return new(new(0, refusal));
        if (HintRecipients.HaveChanged(run.Ring, partition, NewestRing()))
            return new(new(0, new ReplicaRefusal(RefusalReason.StaleRing, "the partition's owners have changed")));
        foreach (var (token, error) in errors) index.Withhold(run.Target, token, error, Monotonic.Milliseconds(Time));

        var delivered = errors.Count + skipped.Count == 0 ? page.Hints : page.Hints.RemoveAll(IsUndelivered);
        if (!delivered.IsEmpty) run.Window.Succeeded();
        var shared = RemovalsOf(companions.Where(companion => responses[companion] is ReplicaStored), page.Hints);
        var failure = await SettleAsync([.. delivered.Select(hint => RemovalOf(run.Target, hint)), .. shared], cancellation)
            .ConfigureAwait(false);
        var report = new HandoffReport(failure is null ? delivered.Length : 0, failure, errors.Count, errors.Values.FirstOrDefault(""))
        {
            CompanionHints = failure is null ? shared.Count : 0,
            Skipped = skipped.Count,
        };
        var sentBytes = recipients.Length * page.Hints.Sum(hint => (long)hint.Key.Length + hint.Record.Length);
        return new(report, sentBytes, failure is null ? page.Next : default);

        void OnRejected(ReplicaRow row, ReplicaRefusal error)
        {
            var token = RowKey.TokenOf(row.RowKey.Span);
            if (RowDelivery.IsSpaceError(error)) skipped.Add(token);
            else errors[token] = error.Detail;
        }

        bool IsUndelivered(HintedRecord hint)
        {
            var token = Token.Of(hint.Key.Span);
            return errors.ContainsKey(token) || skipped.Contains(token);
        }
    }

    /// <summary>Sends the deliverable records. Returns the rejection that ends the replay, if any.</summary>
    /// <param name="push">The records.</param>
    /// <param name="recipients">The nodes that need them.</param>
    /// <param name="responses">The responses of the nodes to which the whole push has already been sent.</param>
    /// <param name="onRejected">Called with each undeliverable record.</param>
    /// <param name="skipsValues">False to end the replay if a recipient is full.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    private async Task<ReplicaRefusal?> SendAsync(
        RecordPush push, ImmutableArray<ReplicaId> recipients, Dictionary<ReplicaId, ReplicaReply> responses,
        Action<ReplicaRow, ReplicaRefusal> onRejected, bool skipsValues, CancellationToken cancellation)
    {
        if (push.Rows.IsEmpty) return null;
        foreach (var recipient in recipients)
        {
            var reply = await RowDelivery.SendAsync(
                push,
                part => ReferenceEquals(part, push) && responses.TryGetValue(recipient, out var response)
                    ? Task.FromResult(response)
                    : send(recipient, part, cancellation),
                onRejected,
                skipsValues).ConfigureAwait(false);
            if (reply is ReplicaRefusal { Reason: RefusalReason.StalePurge } stale) AdoptPurge(push.Range, stale.PurgeNumber);
            if (reply is not ReplicaStored)
            {
                return reply as ReplicaRefusal
                    ?? new ReplicaRefusal(RefusalReason.NotComparable, $"unexpected response {reply.GetType().Name}");
            }
        }

        return null;
    }

    private static RemoveHintRequest RemovalOf(ReplicaId target, HintedRecord hint) =>
        new(hint.Key, target, hint.HintHash, hint.RecordHash);

    /// <summary>
    /// Removals for the companions that have acknowledged a page. They carry the hash from the page, because a companion's own hint may be
    /// newer than the record that was sent.
    /// </summary>
    private List<RemoveHintRequest> RemovalsOf(IEnumerable<ReplicaId> companions, ImmutableArray<HintedRecord> hints) =>
    [
        .. from companion in companions
           from hint in hints
           where !hint.Record.IsEmpty && index.HashOf(companion, Token.Of(hint.Key.Span)) is not null
           select RemovalOf(companion, hint),
    ];

    private async Task<ReplicaRefusal?> SettleAsync(IReadOnlyList<RemoveHintRequest> removals, CancellationToken cancellation)
    {
        var replies = await local.SettleAsync(removals, cancellation).ConfigureAwait(false);
        return replies.FirstOrDefault(reply => reply is not ReplicaStored) as ReplicaRefusal;
    }

    private sealed record Run(ReplicaId Target, ReplicaId Self, Ring Ring, LeafShape Shape, HandoffWindow Window);

    /// <summary><paramref name="Next"/> is empty after a partition's last page, and after a failure.</summary>
    private readonly record struct PageResult(HandoffReport Report, long SentBytes = 0, ReadOnlyMemory<byte> Next = default);
}
