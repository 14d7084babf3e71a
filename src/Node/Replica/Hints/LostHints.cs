using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Range hints that this node has yet to store for the owners in another data center.</summary>
/// <param name="DataCenter">That data center.</param>
/// <param name="OldestAt">The time of the oldest write that it may lack, as Unix time in milliseconds.</param>
internal sealed record PendingTakeover(string DataCenter, long OldestAt);

/// <summary>Decides when this node must take over the hints that other members held for remote data centers.</summary>
/// <remarks>
/// <para>A write is on W local nodes, but only its coordinator knows that a remote owner lacks it. That knowledge is lost when the
/// coordinator is removed, stays down, or crashes before it has stored the hint. The other members of its data center then store range
/// hints for all remote owners. If a whole data center is lost, the others do so for each other, because each may have received different
/// writes.</para>
/// <para>Range hints cover all records that the node holds, so one takeover settles every loss from before it began. Until it has ended,
/// it counts as a pending hint. Nothing is persisted: after a restart, a loss that is still evident causes another takeover.</para>
/// <para>Times are monotonic milliseconds unless stated. Thread-safe.</para>
/// </remarks>
/// <param name="environment">This node.</param>
/// <param name="outboundLagOf">How far another data center is behind this one. It is called without a lock.</param>
internal sealed class LostHints(LagEnvironment environment, Func<string, TimeSpan> outboundLagOf)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Target> _targets = [];

    /// <summary>The latest crash of each local member, with the time at which this process learned of it.</summary>
    private readonly Dictionary<ReplicaId, (ulong Start, long SeenAt)> _crashes = [];
    private ILookup<string, RingMember> _members = Array.Empty<RingMember>().ToLookup(member => member.DataCenter);
    private string _localDataCenter = "";

    /// <inheritdoc cref="LagEnvironment.TakeoverAfter"/>
    public TimeSpan TakeoverAfter => environment.TakeoverAfter;

    private long Now => Monotonic.Milliseconds(environment.Time);

    public void Use(Ring ring)
    {
        var oldestWrites = ring.DataCenters.ToDictionary(name => name, OldestMissingWriteIn);
        lock (_gate)
        {
            var removed = _members.Count == 0 ? DeclaredLostIn(ring) : RemovedBy(ring);
            _localDataCenter = ring.DataCenterOf(environment.Self);
            _members = (ring.DataCenters.Length > 1 ? ring.Members : []).ToLookup(member => member.DataCenter);
            foreach (var name in _targets.Keys.Where(name => !_members.Contains(name)).ToList()) _targets.Remove(name);
            foreach (var site in _members.Where(site => site.Key != _localDataCenter)) _targets.TryAdd(site.Key, new Target());
            foreach (var member in removed)
            {
                _crashes.Remove(member.ReplicaId);
                if (member.DataCenter != _localDataCenter && _members.Contains(member.DataCenter)) continue;
                foreach (var (name, target) in _targets) target.OnLoss(SilentSince(member), oldestWrites.GetValueOrDefault(name));
            }
        }
    }

    /// <summary>A member, which may be this node, has reported that it started after a crash.</summary>
    public void OnCrashReported(ReplicaId member, ulong start)
    {
        lock (_gate)
        {
            var isLocal = _members[_localDataCenter].Any(local => local.ReplicaId == member);
            if (isLocal && _crashes.GetValueOrDefault(member).Start != start) _crashes[member] = (start, Now);
        }
    }

    /// <summary>Looks for new losses, and returns those whose hints for a data center this node takes over.</summary>
    /// <returns>The losses, and the takeover that they still need, if any.</returns>
    public (ImmutableArray<MemberLoss> Losses, PendingTakeover? Pending) Check(string dataCenter)
    {
        var oldestWrite = OldestMissingWriteIn(dataCenter);
        lock (_gate)
        {
            if (!_targets.TryGetValue(dataCenter, out var target)) return ([], null);
            var lostSites = _members.Where(site => site.Key != dataCenter && site.Key != _localDataCenter && site.All(IsLongDown));
            var down = _members[_localDataCenter].Where(IsLongDown).Concat(lostSites.SelectMany(site => site)).ToList();
            foreach (var member in down) target.OnLoss(SilentSince(member), oldestWrite);
            foreach (var crash in _crashes.Values) target.OnLoss(crash.SeenAt, oldestWrite);
            ImmutableArray<MemberLoss> losses =
            [
                .. down.Select(member => new MemberLoss(member.ReplicaId)),
                .. _crashes.Select(crash => new MemberLoss(crash.Key, crash.Value.Start)),
            ];
            return (losses, target.IsPending ? new PendingTakeover(dataCenter, target.OldestAt) : null);
        }
    }

    /// <summary>The range hints of a takeover are durable.</summary>
    /// <param name="dataCenter">Their targets' data center.</param>
    /// <param name="beganAt">A time before the first of them was stored.</param>
    public void OnTakenOver(string dataCenter, long beganAt)
    {
        lock (_gate)
        {
            if (_targets.TryGetValue(dataCenter, out var target)) target.TakenOverAt = beganAt;
        }
    }

    /// <summary>An earlier process of this node may have stopped between adopting the ring and storing the range hints.</summary>
    private static List<RingMember> DeclaredLostIn(Ring ring) =>
        [.. ring.Document.Members.Where(member => member.State == RingMemberState.Lost)];

    /// <summary>The members that a ring has dropped, except those that have left after delivering their hints.</summary>
    private List<RingMember> RemovedBy(Ring ring)
    {
        return [.. _members.SelectMany(site => site).Where(member => ring.MemberOf(member.ReplicaId) is null && !HasLeft(member))];

        bool HasLeft(RingMember member) => member.State == RingMemberState.Leaving
            && ring.StateOf(member.ReplicaId) == RingMemberState.Removed && environment.DowntimeOf(member.ReplicaId) == TimeSpan.Zero;
    }

    private bool IsLongDown(RingMember member) => environment.DowntimeOf(member.ReplicaId) >= TakeoverAfter;

    private long SilentSince(RingMember member) => Now - (long)environment.DowntimeOf(member.ReplicaId).TotalMilliseconds;

    private long OldestMissingWriteIn(string dataCenter) =>
        (environment.Time.GetUtcNow() - outboundLagOf(dataCenter)).ToUnixTimeMilliseconds();

    private sealed class Target
    {
        private long? _lastLossAt;

        /// <summary>When the latest complete takeover began.</summary>
        public long TakenOverAt { get; set; } = long.MinValue;

        /// <inheritdoc cref="PendingTakeover.OldestAt"/>
        public long OldestAt { get; private set; }

        public bool IsPending => _lastLossAt >= TakenOverAt;

        public void OnLoss(long at, long oldestWrite)
        {
            if (!IsPending) OldestAt = oldestWrite;
            _lastLossAt = Math.Max(at, _lastLossAt ?? at);
        }
    }
}
