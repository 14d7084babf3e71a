using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How far the events of a topic reach in each member's log.</summary>
/// <remarks>
/// A member's changes arrive as events from when it confirms the subscription. A watcher must replay its earlier ones, and is then
/// <em>in sync</em> with the topic's <see cref="Version"/>.
/// </remarks>
internal sealed class TopicPositions(WatchContext context)
{
    /// <summary>The version of a watcher that is in sync with no member.</summary>
    public const long NoVersion = -1;

    /// <summary>The members that have confirmed the subscription, each with the position after which it sends all changes.</summary>
    private readonly Dictionary<ReplicaId, (long Start, long Version)> _confirmed = [];

    /// <summary>Increases when a member confirms the subscription, joins the ring or leaves it.</summary>
    public long Version { get; private set; }

    public bool IsConfirmedBy(ReplicaId member) => _confirmed.ContainsKey(member);

    /// <summary>Returns true if the member had not confirmed the subscription before.</summary>
    public bool Confirm(ReplicaId member, long position) => !IsConfirmedBy(member) && _confirmed.TryAdd(member, (position, ++Version));

    /// <summary>Returns true if the member had confirmed the subscription.</summary>
    public bool Unconfirm(ReplicaId member) => _confirmed.Remove(member);

    public void OnMembersChanged() => Version++;

    /// <summary>The members with which a watcher is not in sync, each with the last position that it has reported.</summary>
    public Dictionary<ReplicaId, long> ReceivedSince(long version) => _confirmed.Where(entry => entry.Value.Version > version)
        .ToDictionary(entry => entry.Key, entry => Math.Max(entry.Value.Start, context.Feeds.Of(entry.Key)!.Received));

    /// <summary>The positions of a watcher that starts now.</summary>
    public ImmutableArray<MemberPosition> Current()
    {
        var present = context.Ring.Document.Members.Index().Where(member => member.Item.IsPresent);
        return Advance([.. present.Select(member => new MemberPosition(member.Index, MemberPosition.Unknown))], Version);
    }

    /// <summary>The positions of a watcher that has passed all events. Only those of the members that it is in sync with change.</summary>
    public ImmutableArray<MemberPosition> Advance(ImmutableArray<MemberPosition> positions, long version)
    {
        var members = context.Ring.Document.Members;
        return ImmutableArray.CreateRange(positions, entry =>
            entry.Member < members.Length && members[entry.Member].ReplicaId is var member
            && _confirmed.TryGetValue(member, out var confirmed) && confirmed.Version <= version
                ? entry with { Position = Math.Max(confirmed.Start, context.Feeds.Of(member)!.Position) }
                : entry);
    }

    /// <summary>True if all members in this node's data center are reporting their changes.</summary>
    public bool AreAllLocalMembersReporting() => context.Ring
        .In([.. context.Ring.Members], context.Ring.DataCenterOf(context.Environment.Self))
        .All(member => IsConfirmedBy(member.ReplicaId) && context.Environment.CanReach(member.ReplicaId));
}
