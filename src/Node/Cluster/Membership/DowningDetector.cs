using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Detects that this node has been downed, and decides whether it must rejoin the other nodes or wait for them to join it. A pure state
/// machine: callers pass snapshots and the time in monotonic milliseconds.
/// </summary>
/// <remarks>
/// <para>There are three signals. <b>Removed</b>: Akka reports it directly. <b>Quarantined</b>: a peer rejects all messages from this actor
/// system, usually because its side of a network partition has downed this node. <b>Two clusters</b>: this node has been receiving
/// heartbeats from members of another Akka cluster for some time. Two Akka clusters never merge on their own.</para>
/// <para>If both sides have downed each other, only one may abandon its cluster. The side with more ring members survives, and the lowest
/// replica ID breaks a tie. However, a quarantine between two members of the same cluster never ends on its own. So after
/// <see cref="PatienceMilliseconds"/>, a quarantined node on the surviving side also rejoins.</para>
/// </remarks>
internal sealed class DowningDetector
{
    /// <summary>Two Akka clusters that coexist for this long will not merge on their own.</summary>
    public const long SettleMilliseconds = 15_000;

    /// <summary>How long the surviving side waits for the other side's nodes to join it.</summary>
    public const long PatienceMilliseconds = 120_000;

    private readonly ReplicaId _self;
    private readonly Dictionary<ReplicaId, long> _quarantinedSince = [];
    private ImmutableArray<ReplicaId> _side = [];
    private string? _removed;
    private long? _apartSince;

    public DowningDetector(ReplicaId self) => _self = self;

    /// <summary>This node's position among the nodes on its side, which rejoin one at a time.</summary>
    public int RejoinPosition => Math.Max(0, _side.Order().ToList().IndexOf(_self));

    /// <summary>True while there are signs that this node was downed. A decision then needs recent heartbeats from all members.</summary>
    public bool IsInDoubt => _removed is not null || _quarantinedSince.Count > 0 || _apartSince is not null;

    /// <summary>Records that a member has quarantined this actor system.</summary>
    public void Quarantined(ReplicaId by, long now) => _quarantinedSince.TryAdd(by, now);

    /// <summary>Records that Akka has removed this node, or is about to.</summary>
    public void Removed(string reason) => _removed ??= reason;

    /// <summary>Returns why and through which members this node must rejoin now; null if it need not.</summary>
    /// <param name="akka">A snapshot of this node's Akka cluster.</param>
    /// <param name="ring">The ring.</param>
    /// <param name="latest">Returns a member's latest heartbeat; null if the member is silent.</param>
    /// <param name="now">In monotonic milliseconds.</param>
    public NodeDowned? Check(AkkaView akka, Ring ring, Func<ReplicaId, SignOfLife?> latest, long now)
    {
        // A member that sends heartbeats again has lifted its quarantine or has restarted.
        foreach (var by in _quarantinedSince.Keys.Where(by => latest(by) is not null || ring.MemberOf(by) is null).ToList())
            _quarantinedSince.Remove(by);
        var members = ring.Members.Select(member => member.ReplicaId).ToList();
        if (!akka.Connected.IsEmpty) _side = [.. akka.Connected.Except(_quarantinedSince.Keys)];
        if (_removed is not null)
            return new NodeDowned(_removed, [.. members.Where(member => member != _self && latest(member) is { AkkaMembers: > 0 })]);

        if (_quarantinedSince.Count > 0)
        {
            var stays = 2 * _side.Length > members.Count || (2 * _side.Length == members.Count && _side.Contains(members.Min()));
            if (!stays || now - _quarantinedSince.Values.Min() >= PatienceMilliseconds)
                return new NodeDowned($"it was quarantined by {Names(ring, _quarantinedSince.Keys)}", [.. _quarantinedSince.Keys.Order()]);
        }

        var others = members.Where(member => member != _self && IsElsewhere(akka, member, latest(member))).ToList();
        _apartSince = others.Count == 0 ? null : _apartSince ?? now;
        return now - _apartSince >= SettleMilliseconds
            ? new NodeDowned($"it was in a different Akka cluster from {Names(ring, others)}, and must join theirs", [.. others])
            : null;
    }

    /// <summary>True if a member's heartbeat shows that it is in another Akka cluster that takes precedence over this node's.</summary>
    public static bool IsElsewhere(AkkaView akka, ReplicaId member, SignOfLife? heartbeat)
    {
        if (!akka.IsMember || heartbeat is not { AkkaMembers: > 0, SharesAkka: false }) return false;
        if (akka.Holds(member, heartbeat.AkkaUid)) return false;
        return heartbeat.AkkaMembers != akka.Connected.Length
            ? heartbeat.AkkaMembers > akka.Connected.Length
            : heartbeat.AkkaLowest < akka.Lowest;
    }

    private static string Names(Ring ring, IEnumerable<ReplicaId> members) =>
        Phrases.List(members.Select(member => ring.MemberOf(member)?.Name ?? member.ToString()).Order(StringComparer.Ordinal));
}
