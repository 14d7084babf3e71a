namespace AkkaKv.Node;

/// <summary>
/// Remembers the candidates of each purge that this node runs: the deleted records that all replicas listed with the same hash before any
/// member raised the purge number. The purge may remove only these.
/// </summary>
/// <remarks>
/// <para>It is not enough that all replicas hold a tombstone at the time of removal. Suppose a replica accepts a write after raising the
/// number, and the key is deleted immediately. The tombstone can reach all replicas while a copy of the write is still in flight to a
/// member that has already reported holding no copies. That member would accept the copy after the removal and resurrect the deleted value.
/// Such a tombstone is therefore left for the next purge.</para>
/// <para>A process cannot resume a purge that another process started. Members that raised the number for the earlier attempt reject this
/// one's ticket, and the job chooses a higher number.</para>
/// <para>Thread-safe. Remembers up to <see cref="RunsLimit"/> purges and evicts the oldest first. Each has up to <see cref="RecordsLimit"/>
/// records; the rest are left for a later purge.</para>
/// </remarks>
/// <param name="newId">Generates the random, nonzero IDs by which members identify a purge.</param>
internal sealed class PurgeCandidates(Func<ulong> newId)
{
    /// <summary>The maximum number of records per purge. Each takes 16 bytes plus hash set overhead.</summary>
    public const int RecordsLimit = 250_000;

    private const int RunsLimit = 16;

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, Run> _runs = [];
    private readonly Queue<ulong> _order = new();

    private sealed record Run(ulong Ticket, HashSet<(ulong Token, ulong Hash)> Alike, ulong? Until, PruningCandidates Pruning);

    /// <summary>The ID by which members identify a purge; null if this process did not start it.</summary>
    /// <param name="run">The purge's <see cref="PurgeRun.Id"/>.</param>
    public ulong? TicketOf(ulong run)
    {
        lock (_gate) return _runs.TryGetValue(run, out var begun) ? begun.Ticket : null;
    }

    /// <summary>Starts a purge. Call this before asking any member to raise the purge number.</summary>
    /// <param name="run">The purge's <see cref="PurgeRun.Id"/>.</param>
    /// <param name="alike">The token and hash of each deleted record that all replicas listed with the same hash.</param>
    /// <param name="until">The token at which the listing stopped; null if it reached the end of the partition.</param>
    /// <param name="pruning">The records to prune. The caller must not change them afterward.</param>
    public void Begin(ulong run, HashSet<(ulong Token, ulong Hash)> alike, ulong? until, PruningCandidates pruning)
    {
        lock (_gate)
        {
            _runs[run] = new Run(newId(), alike, until, pruning);
            _order.Enqueue(run);
            if (_order.Count > RunsLimit) _runs.Remove(_order.Dequeue());
        }
    }

    /// <summary>Forgets a purge that has ended.</summary>
    /// <param name="run">The purge's <see cref="PurgeRun.Id"/>.</param>
    public void End(ulong run)
    {
        lock (_gate) _runs.Remove(run);
    }

    /// <summary>The records that a purge may remove; empty if this process did not start it.</summary>
    /// <param name="run">The purge's <see cref="PurgeRun.Id"/>.</param>
    public IReadOnlySet<(ulong Token, ulong Hash)> AlikeIn(ulong run)
    {
        lock (_gate) return _runs.TryGetValue(run, out var begun) ? begun.Alike : [];
    }

    /// <summary>The records that a purge may prune; none if this process did not start it.</summary>
    /// <param name="run">The purge's <see cref="PurgeRun.Id"/>.</param>
    public PruningCandidates PruningIn(ulong run)
    {
        lock (_gate) return _runs.TryGetValue(run, out var begun) ? begun.Pruning : new PruningCandidates();
    }

    /// <summary>The token at which a purge's listing reached <see cref="RecordsLimit"/>; null if it covered the whole partition.</summary>
    /// <param name="run">The purge's <see cref="PurgeRun.Id"/>.</param>
    public ulong? ListedUntil(ulong run)
    {
        lock (_gate) return _runs.TryGetValue(run, out var begun) ? begun.Until : null;
    }
}
