using System.Globalization;
using Akka.Actor;
using Akka.Cluster;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A member to remove from the Akka cluster, and the reason.</summary>
internal sealed record Downing(Address Address, string Reason);

/// <summary>
/// Decides which members to remove from the Akka cluster. A pure state machine: callers pass Akka's view, the verdicts and the time.
/// </summary>
/// <remarks>
/// <para>Akka cannot change its membership while any member is unreachable. For example, a restarted node cannot join while another node is
/// down. So dead members must eventually be removed. A removed node loses its actor system, because the others quarantine it, but no data.
/// Even so, removal happens late, and never on both sides of a network partition.</para>
/// <para>Two kinds of members are removed immediately: an actor system that is proven dead because a newer one of the same replica has
/// connected, and an unreachable one whose member a majority has already removed from the ring.</para>
/// <para>Any other member must have been unreachable to Akka and down according to two witnesses, continuously and for a long time.
/// Throughout that time, this node must have reached a majority of the ring. An Akka member that is not in the ring has no witnesses, so
/// Akka's report is enough. A node never removes itself.</para>
/// </remarks>
internal sealed class RingMajorityDowning
{
    private readonly long _after;

    // For each member that is down: since when, and since when this node has also reached a majority.
    private readonly Dictionary<(Address, int), Outage> _outages = [];

    /// <param name="after">How long a member must be down before it is removed.</param>
    public RingMajorityDowning(TimeSpan after) => _after = (long)after.TotalMilliseconds;

    private sealed record Outage(long Since, long? WithMajoritySince)
    {
        public bool IsReported { get; init; }
    }

    /// <summary>Decides which members to remove now. Must be called about once a second.</summary>
    /// <param name="akka">The current Akka cluster.</param>
    /// <param name="ring">The ring.</param>
    /// <param name="liveness">The verdicts about the members.</param>
    /// <param name="isReachable">Whether this node can reach a member of the ring; true for itself.</param>
    /// <param name="now">In monotonic milliseconds.</param>
    /// <param name="withheld">
    /// Members that would be removed now if this node reached a majority. Each is reported once, for the operator.
    /// </param>
    public IReadOnlyList<Downing> Decide(
        AkkaView akka, Ring ring, Liveness liveness, Func<ReplicaId, bool> isReachable, long now, out IReadOnlyList<Address> withheld)
    {
        var (total, reached) = (ring.Members.Count(), ring.Members.Count(member => isReachable(member.ReplicaId)));
        var hasMajority = 2 * reached > total;
        var (downings, kept) = (new List<Downing>(), new List<Address>());
        var candidates = akka.Members
            .Where(member => member.Address != akka.SelfAddress && member.Status is not (MemberStatus.Down or MemberStatus.Removed))
            .ToList();
        foreach (var gone in _outages.Keys.Except(candidates.Select(member => (member.Address, member.Uid))).ToList())
            _outages.Remove(gone);

        foreach (var member in candidates)
        {
            var key = (member.Address, member.Uid);
            if (member.Replica is { } replica && liveness.IsSuperseded(replica, member.Uid))
            {
                downings.Add(new Downing(member.Address, "its replica has a newer actor system"));
                continue;
            }

            if (member.IsUnreachable && member.Replica is null && ring.HasGivenUp(member.Address.Host, member.Address.Port))
            {
                downings.Add(new Downing(member.Address, "it was removed from the ring"));
                continue;
            }

            var isDown = member.IsUnreachable && (member.Replica is not { } known || liveness.HealthOf(known)?.Kind == HealthState.Down);
            if (!isDown)
            {
                _outages.Remove(key);
                continue;
            }

            var outage = _outages.GetValueOrDefault(key) ?? new Outage(now, null);
            outage = outage with { WithMajoritySince = hasMajority ? outage.WithMajoritySince ?? now : null };
            if (now - outage.WithMajoritySince >= _after)
            {
                downings.Add(new Downing(member.Address, string.Create(
                    CultureInfo.InvariantCulture,
                    $"it was unreachable for {(now - outage.Since) / 1000} s, and this node reaches {reached} of {total} ring members")));
            }
            else if (!hasMajority && !outage.IsReported && now - outage.Since >= _after)
            {
                outage = outage with { IsReported = true };
                kept.Add(member.Address);
            }

            _outages[key] = outage;
        }

        withheld = kept;
        return downings;
    }
}
