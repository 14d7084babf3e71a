namespace AkkaKv.Storage;

/// <summary>
/// Maintains state derived from batch notes (<see cref="WriteBatch.Note"/>) and persists it beyond the lifetime of the commit log. Use it
/// for aggregates over all rows that would be too expensive to rebuild at every start.
/// </summary>
/// <remarks>
/// <para>A note is on disk if and only if its batch is. The keeper receives all notes in sequence order: from the log during recovery, and
/// afterward as batches become durable. It is asked to persist its state before a log is discarded. The last persisted state plus the notes
/// replayed during recovery therefore match the rows, unless <see cref="Begin"/> reports a gap.</para>
/// <para>A keeper serves one store at a time. The log thread calls <see cref="Take"/>, <see cref="Dropping"/> and <see cref="Dropped"/>,
/// and the flush thread calls <see cref="Keep"/> concurrently. During recovery, all calls come from the thread that opens the store.</para>
/// </remarks>
public interface INoteKeeper
{
    /// <summary>
    /// Called when recovery starts, and again after replaying any log that was written without a note keeper.
    /// </summary>
    /// <param name="goneSequence">
    /// Notes up to this sequence number will not be delivered. Previously persisted state is valid only if it covers them.
    /// </param>
    void Begin(ulong goneSequence);

    /// <summary>
    /// Called after a batch is durable and before it becomes visible. Must not throw; an exception makes the store read-only. With
    /// <see cref="StorageOptions.SyncInterval"/> the batch becomes durable later, so after a power loss the persisted state may be ahead of
    /// the recovered store.
    /// </summary>
    /// <param name="lastSequence">The sequence number of the batch's last row.</param>
    /// <param name="note">The note, or empty if the batch has none.</param>
    void Take(ulong lastSequence, ReadOnlySpan<byte> note);

    /// <summary>
    /// Persists the state of all notes received so far. Their log may be discarded as soon as this method returns. Must not throw; a keeper
    /// that fails to persist detects the gap in the next <see cref="Begin"/>.
    /// </summary>
    void Keep();

    /// <summary>
    /// Called before all committed rows in [<paramref name="from"/>, <paramref name="until"/>) are dropped, which produces no note. If the
    /// process exits now, the drop may or may not take effect. An empty <paramref name="until"/> means no upper bound.
    /// </summary>
    /// <exception cref="IOException">The keeper cannot durably record the pending drop. The store becomes read-only.</exception>
    void Dropping(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until);

    /// <summary>Called after the drop announced by <see cref="Dropping"/> has taken effect. Must not throw.</summary>
    void Dropped();
}
