namespace AkkaKv.Node;

/// <summary>What one purge may remove and prune.</summary>
/// <param name="Records">
/// The token and hash of each deleted record that all replicas listed with the same hash, and what else its removal needs, if anything.
/// </param>
/// <param name="ListedUntil">The token at which the listing stopped; null if it reached the end of the partition.</param>
/// <param name="Pruning">The records to prune.</param>
/// <param name="Coverage">When the other members last reported their holdings.</param>
internal sealed record PurgePlan(
    Dictionary<(ulong Token, ulong Hash), PurgeNeeds?> Records, ulong? ListedUntil, PruningCandidates Pruning, SurveyCoverage Coverage)
{
    /// <summary>The ID by which members identify the purge.</summary>
    public ulong Ticket { get; init; }

    /// <summary>Null until the members have responded to the raise step.</summary>
    public PurgeParticipants? Participants { get; init; }
}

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
    /// <summary>The maximum number of records per purge. Each takes up to about 100 bytes.</summary>
    public const int RecordsLimit = 250_000;

    private const int RunsLimit = 16;

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, PurgePlan> _plans = [];
    private readonly Queue<ulong> _order = new();

    /// <summary>The plan of a purge; null if this process did not start it.</summary>
    /// <param name="run">The purge's <see cref="PurgeRun.Id"/>.</param>
    public PurgePlan? Of(ulong run)
    {
        lock (_gate) return _plans.GetValueOrDefault(run);
    }

    /// <summary>Starts a purge, and gives its plan a ticket. Call this before asking any member to raise the purge number.</summary>
    /// <param name="run">The purge's <see cref="PurgeRun.Id"/>.</param>
    /// <param name="plan">The candidates. The caller must not change them afterward.</param>
    public void Begin(ulong run, PurgePlan plan)
    {
        lock (_gate)
        {
            _plans[run] = plan with { Ticket = newId() };
            _order.Enqueue(run);
            if (_order.Count > RunsLimit) _plans.Remove(_order.Dequeue());
        }
    }

    /// <summary>Records the result of a purge's raise step.</summary>
    public void Raised(ulong run, PurgeParticipants participants)
    {
        lock (_gate)
        {
            if (_plans.TryGetValue(run, out var plan)) _plans[run] = plan with { Participants = participants };
        }
    }

    /// <summary>Forgets a purge that has ended.</summary>
    /// <param name="run">The purge's <see cref="PurgeRun.Id"/>.</param>
    public void End(ulong run)
    {
        lock (_gate) _plans.Remove(run);
    }
}
