using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The progress of one partition transfer, which survives restarts.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Epoch">The ring epoch in which the move began. A later move starts from the beginning.</param>
/// <param name="Done">The sources that were read to their end.</param>
/// <param name="Source">The source being read, or the default value.</param>
/// <param name="After">The last row key from that source that is durable locally; initially empty.</param>
/// <param name="Bytes">Bytes received.</param>
internal sealed record PullProgress(
    int Partition, long Epoch, IReadOnlyList<ReplicaId> Done, ReplicaId Source, ReadOnlyMemory<byte> After, long Bytes)
{
    /// <summary>True once every source was read.</summary>
    public bool IsComplete { get; init; }

    public static PullProgress Begin(int partition, long epoch) => new(partition, epoch, [], default, default, 0);
}

/// <summary>
/// Streams one partition to its new owner. Reads each source in turn, page by page in token order, and merges the rows with the local ones.
/// </summary>
/// <remarks>
/// <para>No write is missed behind the cursor. A source responds only once it has the ring that contains the move, and from then on rejects
/// writes whose coordinator is unaware of the move (<see cref="RingFence"/>). Earlier writes are therefore in the pages, and later writes
/// also go to the new owner. The source needs no snapshot, and a transfer can resume after any pause. The cursor advances past a row only
/// once the row is durable locally.</para>
/// <para>One request is in flight at a time, for a page of at most 48 KiB, and it yields to client traffic on the lane. Meanwhile, up to
/// <see cref="PagesAtOnce"/> earlier pages are being stored and share their fsyncs. Fewer pages are allowed when rows are small, because a
/// client write queues in the store behind all earlier rows.</para>
/// <para>A strong key is also settled before the cursor passes it: its old and new owners reach consensus on it under the ring that
/// contains the move. After that, no request from an older ring can change it, and the new owners hold whatever the old ones committed. The
/// keys come from the pages rather than the local rows, because a promise may prevent a row from being stored. The pages also carry the
/// register floor left by purged strong keys.</para>
/// <para>A row that cannot be stored locally does not block the others. It stays on the old owner, which sends every owner its missing rows
/// before dropping the partition, and keeps the partition as long as any row cannot be sent.</para>
/// <para>Each instance runs once. After a failure, a new instance resumes from the saved progress.</para>
/// </remarks>
/// <param name="progress">Where to start.</param>
/// <param name="send">Sends a request to a source.</param>
/// <param name="local">Stores rows locally.</param>
/// <param name="settler">Settles strong keys.</param>
/// <param name="rateLimiter">Limits the transfer rate.</param>
/// <param name="range">The partition.</param>
/// <param name="checkpoint">Checkpoints the progress; durable when it returns.</param>
internal sealed class PartitionPull(
    PullProgress progress, SendToReplica send, ILocalSide local, IRegisterSettler settler, IRateLimiter rateLimiter, RepairRange range,
    Action<PullProgress> checkpoint)
{
    /// <summary>Bytes between checkpoints. Data received after the last checkpoint is transferred again after a restart.</summary>
    private const long CheckpointBytes = 8 * 1024 * 1024;

    /// <summary>The maximum number of pages being stored at a time.</summary>
    private const int PagesAtOnce = 8;

    /// <summary>The next page waits while this many rows are being stored.</summary>
    private const int RowsAtOnce = 512;

    /// <summary>Pages that are being stored, in order.</summary>
    private readonly Queue<StoredPage> _storing = new();
    private PullProgress _progress = progress;
    private long _checkpointed = progress.Bytes;

    private readonly record struct StoredPage(Task<ReplicaReply> Reply, ImmutableArray<ReplicaRow> Rows, long Bytes);

    private bool IsStoringEnough => _storing.Count == PagesAtOnce || _storing.Sum(page => page.Rows.Length) >= RowsAtOnce;

    /// <summary>
    /// Streams from every source. On failure, saves the progress and throws <see cref="RepairException"/> if a source cannot be read, or
    /// <see cref="RegisterNotSettledException"/> if a strong key cannot be settled.
    /// </summary>
    /// <param name="sources">All sources.</param>
    /// <param name="cancellation">Cancels the transfer.</param>
    public async Task<PullProgress> RunAsync(IReadOnlyList<ReplicaId> sources, CancellationToken cancellation)
    {
        try
        {
            foreach (var source in sources.Where(source => !_progress.Done.Contains(source)))
            {
                if (_progress.Source != source) _progress = _progress with { Source = source, After = default };
                await PullAsync(source, cancellation).ConfigureAwait(false);
                _progress = _progress with { Done = [.. _progress.Done, source], Source = default, After = default };
            }

            return _progress = _progress with { IsComplete = true };
        }
        finally
        {
            checkpoint(_progress);
        }
    }

    /// <summary>Streams a source's rows after the cursor. Requests the next page while earlier ones are being stored.</summary>
    private async Task PullAsync(ReplicaId source, CancellationToken cancellation)
    {
        Task<ReplicaReply>? next = AskAsync(source, _progress.After, cancellation);
        while (next is not null)
        {
            var reply = await next.ConfigureAwait(false);
            if (reply is not ReplicaRows page || page.Rows.Any(row => !RowKey.IsRecord(row.RowKey.Span)))
            {
                // Wait for the earlier pages, so that the progress includes them.
                while (_storing.Count > 0) await FinishPageAsync(cancellation).ConfigureAwait(false);
                throw FailureOf(reply);
            }

            cancellation.ThrowIfCancellationRequested();
            local.AdoptFloor(range, page.Floor);
            next = page.IsEnd || page.Rows.IsEmpty ? null : AskAsync(source, page.Rows[^1].RowKey, cancellation);
            if (page.Rows.IsEmpty) break;
            while (IsStoringEnough) await FinishPageAsync(cancellation).ConfigureAwait(false);
            var bytes = page.Rows.Sum(row => (long)row.RowKey.Length + row.Record.Length);
            var push = new RecordPush(range, page.Rows) { PurgeNumber = page.PurgeNumber };
            _storing.Enqueue(
                new StoredPage(RowDelivery.SendAsync(push, some => local.AskAsync(some, cancellation), (_, _) => { }), page.Rows, bytes));
            await rateLimiter.SpendAsync(bytes, cancellation).ConfigureAwait(false);
        }

        while (_storing.Count > 0) await FinishPageAsync(cancellation).ConfigureAwait(false);
    }

    private Task<ReplicaReply> AskAsync(ReplicaId source, ReadOnlyMemory<byte> after, CancellationToken cancellation) => send(
        source,
        new TransferQuery(range, after, RecordQuery.MaximumLimitBytes, _progress.Epoch) { PurgeNumber = local.PurgeOf(range).Number },
        cancellation);

    /// <summary>Waits until the oldest page is durable and its strong keys are settled, then moves the cursor past it.</summary>
    private async Task FinishPageAsync(CancellationToken cancellation)
    {
        var page = _storing.Dequeue();
        if (await page.Reply.ConfigureAwait(false) is var reply and not ReplicaStored) throw FailureOf(reply);
        if (RegisterCodec.KeysIn(page.Rows) is { Count: > 0 } strong) await settler.SettleAsync(strong, cancellation).ConfigureAwait(false);
        _progress = _progress with { After = page.Rows[^1].RowKey, Bytes = _progress.Bytes + page.Bytes };
        if (_progress.Bytes - _checkpointed < CheckpointBytes) return;
        _checkpointed = _progress.Bytes;
        checkpoint(_progress);
    }

    private static RepairException FailureOf(ReplicaReply reply) => new(reply switch
    {
        ReplicaRefusal refusal => refusal,
        ReplicaRows => new ReplicaRefusal(RefusalReason.Unreadable, "the source sent a row that is not a record"),
        _ => new ReplicaRefusal(RefusalReason.NotComparable, $"unexpected response {reply.GetType().Name}"),
    });
}
