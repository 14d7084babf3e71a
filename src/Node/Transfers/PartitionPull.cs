using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The progress of pulling one partition, which survives a restart.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Epoch">The ring in which the partition's move began. A later move starts from the beginning.</param>
/// <param name="Done">The sources that were read to their end.</param>
/// <param name="Source">The source that is being read; the default for none.</param>
/// <param name="After">The last row key of the source that is durable here; empty before the first.</param>
/// <param name="Bytes">Bytes pulled.</param>
internal sealed record PullProgress(
    int Partition, long Epoch, IReadOnlyList<ReplicaId> Done, ReplicaId Source, ReadOnlyMemory<byte> After, long Bytes)
{
    /// <summary>True once every source was read.</summary>
    public bool IsComplete { get; init; }

    public static PullProgress Begin(int partition, long epoch) => new(partition, epoch, [], default, default, 0);
}

/// <summary>
/// Pulls one partition to its new owner: all rows of each source in turn, page by page in the order of their tokens, merged with the rows that
/// are here already.
/// </summary>
/// <remarks>
/// <para>No write is missed behind the cursor. A source answers only once it has the ring with the move, and from then on refuses writes whose
/// coordinator does not know of the move (<see cref="RingFence"/>). So earlier writes are in the pages, and later ones are sent to the new owner as
/// well. Therefore the source needs no snapshot, and a pull can go on after any pause. The cursor passes a row only when the row is durable here.</para>
/// <para>One request is under way at a time, for a page of at most 48 KiB, which yields to client traffic on the lane. Up to
/// <see cref="PagesAtOnce"/> earlier pages become durable meanwhile and share their syncs. With small rows there are fewer pages, because a client's
/// write waits in the store for everything that came before it.</para>
/// <para>A strong key is also settled before the cursor passes it: its owners, old and new ones, agree on it under the ring with the move. From then on
/// nothing of an older ring can change it, and the new owners hold what the old ones have agreed on. The keys are those of the pages and not of the rows
/// here, because a promise may keep a row from being stored. What purges have left of strong keys comes with the pages.</para>
/// <para>A row that cannot be stored here does not hold up the others. It stays with the old owner, which sends every owner what it lacks before
/// it drops the partition, and keeps the partition while a row cannot be sent.</para>
/// <para>Runs once; after a failure a new one goes on from the stored progress.</para>
/// </remarks>
/// <param name="progress">Where to begin.</param>
/// <param name="ask">Sends a request to a source.</param>
/// <param name="near">Stores rows at this node.</param>
/// <param name="settler">Settles strong keys.</param>
/// <param name="pace">Limits the rate of pulled bytes.</param>
/// <param name="range">The partition.</param>
/// <param name="keep">Stores the progress now and then; durable when it returns.</param>
internal sealed class PartitionPull(
    PullProgress progress, AskReplica ask, INearSide near, IRegisterSettler settler, IRateLimiter pace, RepairRange range, Action<PullProgress> keep)
{
    /// <summary>How many bytes are pulled between two stored cursors; after a restart they are pulled again.</summary>
    private const long KeepEveryBytes = 8 * 1024 * 1024;

    /// <summary>The most pages that are being stored at a time.</summary>
    private const int PagesAtOnce = 8;

    /// <summary>The next page waits while this many rows are being stored.</summary>
    private const int RowsAtOnce = 512;

    /// <summary>Pages that are being stored, in order.</summary>
    private readonly Queue<StoredPage> _storing = new();
    private PullProgress _progress = progress;
    private long _kept = progress.Bytes;

    private readonly record struct StoredPage(Task<ReplicaReply> Reply, ImmutableArray<ReplicaRow> Rows, long Bytes);

    private bool IsStoringEnough => _storing.Count == PagesAtOnce || _storing.Sum(page => page.Rows.Length) >= RowsAtOnce;

    /// <summary>
    /// Pulls until every source was read. If one cannot be read, stores the progress and throws <see cref="RepairException"/>; or
    /// <see cref="RegisterNotSettledException"/> if a strong key cannot be settled.
    /// </summary>
    /// <param name="sources">All sources.</param>
    /// <param name="cancellation">Ends it early.</param>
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
            keep(_progress);
        }
    }

    /// <summary>Pulls the rows of a source after the cursor. The next page is requested while earlier ones are being stored.</summary>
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
            near.TakeFloor(range, page.Floor);
            next = page.IsEnd || page.Rows.IsEmpty ? null : AskAsync(source, page.Rows[^1].RowKey, cancellation);
            if (page.Rows.IsEmpty) break;
            while (IsStoringEnough) await FinishPageAsync(cancellation).ConfigureAwait(false);
            var bytes = page.Rows.Sum(row => (long)row.RowKey.Length + row.Record.Length);
            var push = new RecordPush(range, page.Rows) { PurgeNumber = page.PurgeNumber };
            _storing.Enqueue(new StoredPage(RowDelivery.SendAsync(push, some => near.AskAsync(some, cancellation), (_, _) => { }), page.Rows, bytes));
            await pace.SpendAsync(bytes, cancellation).ConfigureAwait(false);
        }

        while (_storing.Count > 0) await FinishPageAsync(cancellation).ConfigureAwait(false);
    }

    private Task<ReplicaReply> AskAsync(ReplicaId source, ReadOnlyMemory<byte> after, CancellationToken cancellation) => ask(
        source,
        new TransferQuery(range, after, RecordQuery.MaximumLimitBytes, _progress.Epoch) { PurgeNumber = near.PurgeOf(range).Number },
        cancellation);

    /// <summary>Waits until the oldest page is durable and its strong keys are settled, then moves the cursor past it.</summary>
    private async Task FinishPageAsync(CancellationToken cancellation)
    {
        var page = _storing.Dequeue();
        if (await page.Reply.ConfigureAwait(false) is var reply and not ReplicaStored) throw FailureOf(reply);
        if (RegisterCodec.KeysIn(page.Rows) is { Count: > 0 } strong) await settler.SettleAsync(strong, cancellation).ConfigureAwait(false);
        _progress = _progress with { After = page.Rows[^1].RowKey, Bytes = _progress.Bytes + page.Bytes };
        if (_progress.Bytes - _kept < KeepEveryBytes) return;
        _kept = _progress.Bytes;
        keep(_progress);
    }

    private static RepairException FailureOf(ReplicaReply reply) => new(reply switch
    {
        ReplicaRefusal refusal => refusal,
        ReplicaRows => new ReplicaRefusal(RefusalReason.Unreadable, "the source sent a row that is no record"),
        _ => new ReplicaRefusal(RefusalReason.NotComparable, $"a {reply.GetType().Name} is no answer"),
    });
}
