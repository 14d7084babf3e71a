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
/// Copies one partition to its new owner. It streams the rows of the first source, and then fetches only the differing records from any
/// other sources, using their Merkle trees.
/// </summary>
/// <remarks>
/// <para>No write is missed behind the cursor. A source responds only once it has the ring that contains the move, and from then on rejects
/// writes whose coordinator is unaware of the move (<see cref="RingFence"/>). Earlier writes are therefore in the stream, and later writes
/// also go to the new owner. The source need not keep a snapshot, and a transfer can resume after any pause. The cursor advances past a row
/// only once the row is durable locally.</para>
/// <para>A strong key is also settled before the cursor passes it: its old and new owners reach consensus on it under the ring that
/// contains the move. After that, no request from an older ring can change it, and the new owners hold whatever the old ones committed. The
/// keys come from the streams rather than the local rows, because a promise may prevent a row from being stored. The streams also carry the
/// register floor left by purged strong keys.</para>
/// <para>A row that cannot be stored locally does not block the others. It stays on the old owner, which sends every owner its missing rows
/// before dropping the partition, and keeps the partition as long as any row cannot be sent.</para>
/// <para>Each instance runs once. After a failure, a new instance resumes from the saved progress.</para>
/// </remarks>
/// <param name="progress">Where to start.</param>
/// <param name="copy">Copies records from a source.</param>
/// <param name="settler">Settles strong keys.</param>
/// <param name="range">The partition.</param>
/// <param name="checkpoint">Checkpoints the progress; durable when it returns.</param>
internal sealed class PartitionPull(
    PullProgress progress, RangeCopy copy, IRegisterSettler settler, RepairRange range, Action<PullProgress> checkpoint)
{
    /// <summary>The number of strong keys that are settled concurrently.</summary>
    private const int SettleBatch = 512;

    private PullProgress _progress = progress;
    private PullProgress _checkpointed = progress;

    public WorkClass Work { get; init; }

    /// <summary>True if this node already owns the partition, so that an exchange is cheaper even with the first source.</summary>
    public bool IsOwner { get; init; }

    /// <summary>False if the ring has no strong keys, so that a source need not search its rows for them after an exchange.</summary>
    public bool HasStrongKeys { get; init; } = true;

    /// <summary>True if another pull settles the strong keys (<see cref="LocalRebuild"/>, <see cref="LocalCopy"/>).</summary>
    public bool DefersSettling { get; init; }

    /// <summary>True if this node is a new owner in the pending phase of a move that is not a recovery.</summary>
    public bool IsArrival { get; init; }

    /// <summary>Finds the strong keys that need no settler; null to settle all of them one by one.</summary>
    public BallotComparison? Ballots { get; init; }

    /// <summary>The source that is being read, or that was being read when the transfer failed.</summary>
    public ReplicaId Source { get; private set; }

    /// <summary>
    /// Copies from every source. On failure, saves the progress and throws <see cref="RefusalException"/> if a source cannot be read, or
    /// <see cref="RegisterNotSettledException"/> if a strong key cannot be settled.
    /// </summary>
    /// <param name="sources">All sources.</param>
    /// <param name="cancellation">Cancels the transfer.</param>
    public async Task<PullProgress> RunAsync(IReadOnlyList<ReplicaId> sources, CancellationToken cancellation)
    {
        try
        {
            // Finish an interrupted source first, because there is only one cursor.
            foreach (var source in sources.Except(_progress.Done).OrderBy(source => source != _progress.Source).ToList())
            {
                Source = source;
                await PullAsync(cancellation).ConfigureAwait(false);
                _progress = _progress with { Done = [.. _progress.Done, source], Source = default, After = default };
            }

            return _progress = _progress with { IsComplete = true };
        }
        finally
        {
            Checkpoint();
        }
    }

    private async Task PullAsync(CancellationToken cancellation)
    {
        var after = _progress.Source == Source ? _progress.After : default;
        var request = new RowStreamRequest(range) { FenceEpoch = _progress.Epoch, After = after, Work = Work };
        if (IsOwner || _progress.Done.Count > 0)
        {
            // An exchange is not fenced, so first make sure that the source's stores use the ring with the move.
            await StreamAsync(request with { Filter = RowFilter.None }, cancellation).ConfigureAwait(false);
            // Equal records may be unsettled, so the source must still list its strong keys. Even without any, the second request verifies
            // that the source has not lost rows during the exchange.
            if (await copy.TryExchangeAsync(Source, range, cancellation).ConfigureAwait(false))
            {
                request = HasStrongKeys && !DefersSettling
                    ? request with { Filter = RowFilter.Registers, WantsOnlyBallots = true }
                    : request with { Filter = RowFilter.None };
            }
        }

        await StreamAsync(request, cancellation).ConfigureAwait(false);
    }

    private Task StreamAsync(RowStreamRequest request, CancellationToken cancellation) => copy.StreamAsync(
        Source, request, store: null, IsArrival, (chunk, isLast) => AdvanceAsync(request, chunk, isLast, cancellation), cancellation);

    /// <summary>Settles the strong keys of a durable chunk, and moves the cursor past it.</summary>
    private async Task AdvanceAsync(RowStreamRequest request, LoadedChunk chunk, bool isLast, CancellationToken cancellation)
    {
        var unsettled = DefersSettling ? [] : chunk.StrongRows;
        if (unsettled.Count > 0 && Ballots is not null)
            unsettled = await Ballots.FindUnsettledAsync(Source, request, chunk, cancellation).ConfigureAwait(false);
        foreach (var batch in unsettled.Select(row => row.RowKey).Chunk(SettleBatch))
        {
            using var slice = await copy.Scheduler.BeginAsync(Work, cancellation).ConfigureAwait(false);
            await settler.SettleAsync([.. batch.Select(rowKey => RowKey.KeyOf(rowKey))], cancellation).ConfigureAwait(false);
            _progress = _progress with { Source = Source, After = batch[^1] };
        }

        _progress = _progress with { Source = Source, After = chunk.LastRowKey.ToArray(), Bytes = _progress.Bytes + chunk.Bytes };
        if (!isLast) Checkpoint();
    }

    private void Checkpoint()
    {
        if (!ReferenceEquals(_progress, _checkpointed)) checkpoint(_checkpointed = _progress);
    }
}
