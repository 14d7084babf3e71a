using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Holds back a ring whose version is below <see cref="ClusterVersions.Minimum"/>, until all of its members are upgraded. Thread-safe.
/// </summary>
/// <remarks>
/// <para>The nodes of earlier releases purge and store differently, so this node must neither work with them nor serve beside them. It
/// therefore behaves like a node without a ring: it opens no lanes, serves no keys, and writes nothing that would prevent a rollback. Only
/// the ring keeper uses the held ring, to learn the members' versions and to vote. The ring is never edited in place, because one epoch
/// would then have two contents.</para>
/// <para>A node of a supported release precedes each query to a member without a lane with a hello. A member that queries without a
/// recent one runs an earlier release. Stored versions are not used, because the member may have been rolled back since.</para>
/// </remarks>
internal sealed class UpgradeHold(ReplicaId self, TimeProvider time)
{
    /// <summary>Members that have a ring query the others only every five seconds.</summary>
    private const long SilenceMilliseconds = 12_000;

    /// <summary>Each member leaves this much time to the one before it in the ring, so that proposals rarely compete.</summary>
    private const long TurnMilliseconds = 1_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<ReplicaId, (ClusterVersion Version, long At)> _members = [];
    private volatile Ring? _ring;
    private long? _unblockedAt;

    /// <summary>The held ring; null unless the node is held.</summary>
    public Ring? Ring
    {
        get => _ring;
        set => _ring = value;
    }

    private long Now => Monotonic.Milliseconds(time);

    public static bool Applies(RingDocument ring) => ring.Version < ClusterVersions.Minimum;

    /// <summary>Only the minimum is reached without an operator, so that the cluster can still return to the previous release.</summary>
    /// <param name="without">The names of lost members.</param>
    public Finalization Finalization(params IReadOnlyCollection<string> without) =>
        new(ClusterVersions.Minimum, RunningVersionOf) { Without = without };

    public void OnHello(LaneHello hello) => Note(hello.Replica, ClusterVersions.Of(hello.Features));

    /// <summary>Returns false if the caller is a member of an earlier release, which could not read the response.</summary>
    public bool OnQuery(ReplicaId caller)
    {
        if (_ring?.MemberOf(caller) is null || RunningVersionOf(caller) >= ClusterVersions.Minimum) return true;
        Note(caller, ClusterVersion.None);
        return false;
    }

    /// <summary>Null if the member has been silent.</summary>
    public ClusterVersion? RunningVersionOf(ReplicaId member)
    {
        if (member == self) return ClusterVersions.Current;
        lock (_gate) return _members.TryGetValue(member, out var last) && Now - last.At <= SilenceMilliseconds ? last.Version : null;
    }

    /// <summary>True if this node should propose the finalization now. Poll it regularly.</summary>
    public bool IsFinalizationDue(Ring ring)
    {
        var isBlocked = Finalization().BlockersOf(ring.Document).Count > 0;
        var turn = ring.Members.TakeWhile(member => member.ReplicaId != self).Count();
        lock (_gate)
        {
            _unblockedAt = isBlocked ? null : _unblockedAt ?? Now;
            return Now - _unblockedAt >= turn * TurnMilliseconds;
        }
    }

    /// <summary>What the node is waiting for, and the operator's next step. The text can follow the words "waiting for".</summary>
    public string WaitingFor(Ring ring)
    {
        var minimum = ClusterVersions.NameOf(ClusterVersions.Minimum);
        var blockers = Finalization().BlockersOf(ring.Document);
        if (blockers.Count == 0) return $"the members to finalize the cluster for version {minimum}";
        var nextStep = ring.Members.Any(member => RunningVersionOf(member.ReplicaId) < ClusterVersions.Minimum)
            ? $"Stop all nodes and start them with this release. To avoid downtime, roll this node back and upgrade to {minimum} first"
            : "Start them with this release. If a member is permanently lost, run 'akkakv cluster finalize --without NAME'";
        return $"all members to be upgraded, because the cluster was never finalized for version {minimum}: "
            + $"{string.Join("; ", blockers)}. {nextStep}";
    }

    private void Note(ReplicaId replica, ClusterVersion version)
    {
        if (_ring?.MemberOf(replica) is null) return;
        lock (_gate) _members[replica] = (version, Now);
    }
}
