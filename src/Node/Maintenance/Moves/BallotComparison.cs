using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Finds the strong keys of a chunk that are already settled, by comparing the owners' listings of its range. The other keys need the
/// <see cref="IRegisterSettler"/>, which queries every owner for each key.
/// </summary>
/// <remarks>
/// A fenced stream shows an owner's durable ballots under the ring with the move, so it counts as that owner's response to a query. A key
/// is settled if this node and majorities of the old and the new owners show the same accepted ballot, and no open prepare
/// (<see cref="RegisterTally.IsSettled"/>). The argument is in <c>src/Node/Replica/Strong/README.md</c>. Not thread-safe.
/// </remarks>
/// <param name="self">This node.</param>
/// <param name="ring">A ring that contains the move.</param>
/// <param name="partition">The partition's number.</param>
/// <param name="copy">Reads the listings.</param>
internal sealed class BallotComparison(ReplicaId self, Ring ring, int partition, RangeCopy copy)
{
    /// <summary>A listing also reads the rows of ordinary keys. Querying one key costs about as much as reading this many bytes.</summary>
    private const int QueryCostBytes = 32 << 10;

    private readonly QuorumRequirement _majority = ring.MajorityOf(partition);

    /// <summary>The owners whose listing has failed. They are asked last, because they may hang.</summary>
    private readonly HashSet<ReplicaId> _failed = [];

    /// <summary>Returns the strong rows of a chunk that must still be settled, in order.</summary>
    /// <param name="source">The owner that has sent the chunk.</param>
    /// <param name="request">The fenced request that it has served.</param>
    /// <param name="chunk">A durable chunk.</param>
    /// <param name="cancellation">Cancels the listings.</param>
    public async Task<IReadOnlyList<StrongRow>> FindUnsettledAsync(
        ReplicaId source, RowStreamRequest request, LoadedChunk chunk, CancellationToken cancellation)
    {
        Invariant.Assert(request.FenceEpoch == ring.PartitionAt(partition).ChangedInEpoch);
        var rows = chunk.StrongRows;
        var isSettled = rows.Select(row => row.Accepted != default && !RegisterRecord.HasOpenPrepare(row.Promised, row.Accepted)).ToArray();
        var isWorthwhile = (long)isSettled.Count(isCandidate => isCandidate) * QueryCostBytes > chunk.ScannedBytes;
        if (!isWorthwhile || _majority.Unreachable(IsPresent) is not null) return rows;

        var listing = request with { From = rows[0].RowKey, Until = RowKey.After(rows[^1].RowKey), After = default };
        HashSet<ReplicaId> voters = [source, self];
        foreach (var owner in OthersInOrder(source))
        {
            if (!_majority.Groups.Any(group => LacksVoters(group) && group.Owners.Contains(owner))) continue;
            if (await TryCompareAsync(owner, listing, rows, isSettled, cancellation).ConfigureAwait(false)) voters.Add(owner);
        }

        if (_majority.Groups.Any(LacksVoters)) return rows;
        if (!await TryCompareAsync(self, listing, rows, isSettled, cancellation).ConfigureAwait(false)) return rows;
        return [.. rows.Where((_, index) => !isSettled[index])];

        bool LacksVoters(QuorumGroup group) => group.Count(voters.Contains) < group.Required;
    }

    /// <summary>Prefers the owners that count toward both majorities, and then those in this data center.</summary>
    private List<ReplicaId> OthersInOrder(ReplicaId source)
    {
        var others = ring.WriteOwnerIdsOf(partition).Where(owner => owner != self && owner != source && IsPresent(owner));
        return
        [
            .. CopySources.Ordered(ring, partition, self, others)
                .OrderBy(_failed.Contains)
                .ThenByDescending(owner => _majority.Groups.Count(group => group.Owners.Contains(owner))),
        ];
    }

    private bool IsPresent(ReplicaId owner) => ring.MemberOf(owner) is { IsPresent: true };

    /// <summary>Clears the flag of each row that an owner does not confirm. Returns false if its listing is incomplete.</summary>
    private async Task<bool> TryCompareAsync(
        ReplicaId owner, RowStreamRequest listing, IReadOnlyList<StrongRow> rows, bool[] isSettled, CancellationToken cancellation)
    {
        var next = 0;
        try
        {
            await foreach (var frame in copy.ListAsync(owner, listing, cancellation).ConfigureAwait(false))
            {
                cancellation.ThrowIfCancellationRequested();
                foreach (var listed in frame.Rows) Compare(listed);
                if (!frame.IsEnd) continue;
                Array.Fill(isSettled, false, next, rows.Count - next);
                return true;
            }
        }
        catch (Exception e) when (e is RefusalException or InvalidDataException)
        {
            // Another owner may complete the majorities. Otherwise the settler reports why the keys cannot be settled.
        }

        _failed.Add(owner);
        return false;

        void Compare(ReplicaRow listed)
        {
            while (next < rows.Count && listed.RowKey.Span.SequenceCompareTo(rows[next].RowKey) > 0) isSettled[next++] = false;
            if (next == rows.Count || !listed.RowKey.Span.SequenceEqual(rows[next].RowKey)) return;
            var (promised, accepted) = RegisterCodec.BallotsOf(listed.Record);
            isSettled[next] &= accepted == rows[next].Accepted && !RegisterRecord.HasOpenPrepare(promised, accepted);
            next++;
        }
    }
}
