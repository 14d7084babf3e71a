using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Coordinates the replay of hints to the members of other data centers, so that each record crosses the WAN once.</summary>
/// <remarks>
/// After an outage, a node has hints for the same keys for all owners in a data center. A page of one owner's hints therefore goes to the
/// others too, in one relayed push, and settles their hints as well. The replays take turns, so that they do not read the same page at the
/// same time. Thread-safe.
/// </remarks>
/// <param name="index">The node's hints.</param>
/// <param name="self">This node.</param>
/// <param name="isReachable">Whether requests can be sent to a member.</param>
/// <param name="send">Sends a push to several members at once.</param>
/// <param name="time">The clock.</param>
internal sealed class RemoteReplay(
    HintIndex index, ReplicaId self, Func<ReplicaId, bool> isReachable, SendToReplicas send, TimeProvider time)
{
    private readonly Lock _gate = new();

    /// <summary>When each reachable target began to wait for others in its data center, in monotonic milliseconds.</summary>
    private readonly Dictionary<ReplicaId, long> _waitingSince = [];

    /// <summary>The end of the last turn in each queue. The first ID stands for a set of owners.</summary>
    private readonly Dictionary<(ReplicaId Owners, int Stream), Task> _lastTurns = [];

    /// <summary>How long a member that has returned waits for the others, whose lanes open one by one after an outage.</summary>
    public long GatherMilliseconds { get; init; } = 10_000;

    /// <summary>The number of partitions that are replayed to one set of owners at once. Each takes at least one round trip.</summary>
    public int Streams { get; init; } = 1;

    /// <summary><see cref="Streams"/> for a target in another data center; null for any other.</summary>
    public int? StreamsTo(Ring ring, ReplicaId target) => IsRemote(ring, self, target) ? Streams : null;

    /// <summary>True if a target's replay should not start yet. Call it regularly for every target, even an unreachable one.</summary>
    public bool ShouldWait(Ring ring, ReplicaId target)
    {
        var isAhead = IsRemote(ring, self, target) && isReachable(target)
            && index.Targets.Any(other => AreNeighbors(ring, target, other) && !isReachable(other));
        lock (_gate)
        {
            if (!isAhead)
            {
                _waitingSince.Remove(target);
                return false;
            }

            var now = Monotonic.Milliseconds(time);
            _waitingSince.TryAdd(target, now);
            return now - _waitingSince[target] < GatherMilliseconds;
        }
    }

    /// <summary>
    /// Waits until no other replay to the target's data center is at work on the partition. Returns null at once if the target is local.
    /// </summary>
    /// <returns>The turn, which the caller must dispose of.</returns>
    public async ValueTask<IDisposable?> TakeTurnAsync(Ring ring, int partition, ReplicaId target)
    {
        if (!IsRemote(ring, self, target)) return null;
        var owners = ring.WriteOwnerIdsOf(partition).Where(owner => AreNeighbors(ring, target, owner)).Append(target);
        var queue = (owners.MinBy(owner => owner.Value), partition % Streams);
        var turn = new Turn();
        Task? previous;
        lock (_gate)
        {
            previous = _lastTurns.GetValueOrDefault(queue);
            _lastTurns[queue] = turn.Ended;
        }

        if (previous is not null) await previous.ConfigureAwait(false);
        return turn;
    }

    /// <summary>The other owners in a remote target's data center that are reachable, and have hints for any of the rows.</summary>
    public ImmutableArray<ReplicaId> CompanionsOf(Ring ring, int partition, ReplicaId target, ImmutableArray<ReplicaRow> rows)
    {
        if (!IsRemote(ring, self, target)) return [];
        return
        [
            .. from owner in ring.WriteOwnerIdsOf(partition)
               where AreNeighbors(ring, target, owner) && isReachable(owner)
               // The hints of an owner that is arriving or departing have further recipients.
               where HintRecipients.Of(ring, partition, owner, self).SequenceEqual([owner])
               where rows.Any(row => index.HashOf(owner, RowKey.TokenOf(row.RowKey.Span)) is not null)
               select owner,
        ];
    }

    /// <summary>Sends a push to those recipients that are in other data centers, and returns their responses.</summary>
    public async Task<Dictionary<ReplicaId, ReplicaReply>> SendAsync(
        Ring ring, IEnumerable<ReplicaId> recipients, RecordPush push, CancellationToken cancellation)
    {
        var remote = recipients.Where(recipient => IsRemote(ring, self, recipient)).Distinct().ToList();
        if (remote.Count == 0) return [];
        return remote.Zip(await send(remote, push, cancellation).ConfigureAwait(false)).ToDictionary();
    }

    /// <summary>
    /// Returns a sender for exchanges. The records that a remote peer lacks also go to its neighbors with a range hint, whose own exchanges
    /// then find little to send.
    /// </summary>
    public static SendToReplica SenderForExchanges(
        HintIndex hints, ReplicaId self, Func<Ring?> newestRing, Func<ReplicaId, bool> isReachable, SendToReplicas send)
    {
        return async (peer, request, cancellation) =>
            (await send([peer, .. NeighborsToInclude(peer, request)], request, cancellation).ConfigureAwait(false))[0];

        IEnumerable<ReplicaId> NeighborsToInclude(ReplicaId peer, ReplicaRequest request)
        {
            if (request is not RecordPush push || newestRing() is not { } ring || !IsRemote(ring, self, peer)) return [];
            var first = TokenRange.Of(push.Range).First;
            return ring.WriteOwnerIdsOf(ring.PartitionOf(first)).Where(owner =>
                AreNeighbors(ring, peer, owner) && isReachable(owner) && hints.RangesOf(owner).Any(range => range.Contains(first)));
        }
    }

    private static bool AreNeighbors(Ring ring, ReplicaId member, ReplicaId other) =>
        other != member && ring.MemberOf(other) is not null && ring.DataCenterOf(other) == ring.DataCenterOf(member);

    private static bool IsRemote(Ring ring, ReplicaId self, ReplicaId replica) =>
        ring.MemberOf(replica) is not null && ring.DataCenterOf(replica) != ring.DataCenterOf(self);

    private sealed class Turn : IDisposable
    {
        private readonly TaskCompletionSource _ended = new();

        public Task Ended => _ended.Task;

        public void Dispose() => _ended.TrySetResult();
    }
}
