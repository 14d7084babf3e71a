using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The other nodes have shut this node out of their Akka cluster. Its actor system can no longer talk to them. No data is lost.
/// </summary>
/// <param name="Reason">What happened, for people.</param>
/// <param name="Through">The members of the ring through which the node should join again; empty for any.</param>
internal sealed record NodeDowned(string Reason, IReadOnlyList<ReplicaId> Through);

/// <summary>
/// Detects that the others have shut this node out, and decides whether this node must join them again, or they must join this one. A pure
/// state machine: snapshots and the time, in monotonic milliseconds, come as arguments.
/// </summary>
/// <remarks>
/// <para>There are three signs. <b>Removed</b>: Akka reports it itself. <b>Quarantined</b>: a peer refuses all messages of this actor
/// system, most often because its side of a network partition has removed this node. <b>Two clusters</b>: this node has heard members of
/// another Akka cluster for some time. Two Akka clusters never merge by themselves.</para>
/// <para>If both sides have shut each other out, only one side may give up its cluster. The side with more members of the ring stays. If
/// both are equal, the one with the lowest replica id stays. But a quarantine between two members of the same cluster never ends by itself.
/// So after <see cref="PatienceMilliseconds"/>, a quarantined node on the staying side joins again as well.</para>
/// </remarks>
internal sealed class DowningWatch
{
    /// <summary>Two Akka clusters that exist for this long will not merge by themselves.</summary>
    public const long SettleMilliseconds = 15_000;

    /// <summary>How long the staying side waits for the nodes of the other side to join it.</summary>
    public const long PatienceMilliseconds = 120_000;

    private readonly ReplicaId _self;
    private readonly Dictionary<ReplicaId, long> _quarantinedSince = [];
    private ImmutableArray<ReplicaId> _side = [];
    private string? _removed;
    private long? _apartSince;

    /// <summary>Starts without any sign.</summary>
    public DowningWatch(ReplicaId self) => _self = self;

    /// <summary>The place of this node among those on its side, which join again one after the other.</summary>
    public int Turn => Math.Max(0, _side.Order().ToList().IndexOf(_self));

    /// <summary>Notes that a member refuses all messages of this actor system.</summary>
    public void Quarantined(ReplicaId by, long now) => _quarantinedSince.TryAdd(by, now);

    /// <summary>Notes that Akka has removed this node, or is about to.</summary>
    public void Removed(string reason) => _removed ??= reason;

    /// <summary>Returns why and through which members this node must join again now; null if it need not.</summary>
    /// <param name="akka">A snapshot of this node's Akka cluster.</param>
    /// <param name="ring">The ring.</param>
    /// <param name="latest">Returns the latest sign of life of a member; null if the member is not heard now.</param>
    /// <param name="now">In monotonic milliseconds.</param>
    public NodeDowned? Look(AkkaView akka, Ring ring, Func<ReplicaId, SignOfLife?> latest, long now)
    {
        // A member that is heard again has lifted its quarantine, or was restarted.
        foreach (var by in _quarantinedSince.Keys.Where(by => latest(by) is not null || ring.MemberOf(by) is null).ToList()) _quarantinedSince.Remove(by);
        var members = ring.Members.Select(member => member.ReplicaId).ToList();
        if (!akka.Connected.IsEmpty) _side = [.. akka.Connected.Except(_quarantinedSince.Keys)];
        if (_removed is not null) return new NodeDowned(_removed, [.. members.Where(member => member != _self && latest(member) is { AkkaMembers: > 0 })]);

        if (_quarantinedSince.Count > 0)
        {
            var stays = 2 * _side.Length > members.Count || (2 * _side.Length == members.Count && _side.Contains(members.Min()));
            if (!stays || now - _quarantinedSince.Values.Min() >= PatienceMilliseconds)
                return new NodeDowned($"it was quarantined by {Names(ring, _quarantinedSince.Keys)}", [.. _quarantinedSince.Keys.Order()]);
        }

        var others = members.Where(member => member != _self && IsElsewhere(akka, member, latest(member))).ToList();
        _apartSince = others.Count == 0 ? null : _apartSince ?? now;
        return now - _apartSince >= SettleMilliseconds
            ? new NodeDowned($"it was in another Akka cluster than {Names(ring, others)}, and must join theirs", [.. others])
            : null;
    }

    /// <summary>True if a member is heard that is in another Akka cluster to which this node's must give way.</summary>
    private static bool IsElsewhere(AkkaView akka, ReplicaId member, SignOfLife? sign)
    {
        if (!akka.IsMember || sign is not { AkkaMembers: > 0, SharesAkka: false } || akka.Holds(member, sign.AkkaUid)) return false;
        return sign.AkkaMembers != akka.Connected.Length ? sign.AkkaMembers > akka.Connected.Length : sign.AkkaLowest < akka.Lowest;
    }

    private static string Names(Ring ring, IEnumerable<ReplicaId> members) =>
        string.Join(" and ", members.Select(member => ring.MemberOf(member)?.Name ?? member.ToString()).Order(StringComparer.Ordinal));
}
