using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The feeds from all members of the ring. A prefix is subscribed at every member, and a key at its owners.</summary>
internal sealed class ChangeFeeds(WatchEnvironment environment, WatchScheduler scheduler, IFeedListener listener)
{
    private const long RetryMilliseconds = 500;

    private readonly HashSet<ChangeFeed> _changed = [];
    private Dictionary<ReplicaId, ChangeFeed> _byMember = [];
    private Ring _ring = null!;

    /// <summary>The feeds, in the ring's order of members.</summary>
    public ImmutableArray<ChangeFeed> All { get; private set; } = [];

    /// <summary>The feed of a member; null if it has left the ring.</summary>
    public ChangeFeed? Of(ReplicaId member) => _byMember.GetValueOrDefault(member);

    public void UseRing(Ring ring)
    {
        _ring = ring;
        All =
        [
            .. ring.Members.Select(member => member.ReplicaId)
                .Select(member => _byMember.Remove(member, out var feed) ? feed : new ChangeFeed(member, environment, scheduler, listener)),
        ];
        foreach (var removed in _byMember.Values) removed.Stop();
        _byMember = All.ToDictionary(feed => feed.Member);
    }

    /// <summary>Subscribes a topic at the members that hold its keys under the current ring, and nowhere else.</summary>
    public void Subscribe(WatchTopic topic) => Move(topic, topic.Filter.IsPrefix
        ? [.. All.Select(feed => feed.Member)]
        : _ring.WriteOwnerIdsOf(_ring.PartitionOf(Token.Of(topic.Filter.Key.Span))));

    public void Unsubscribe(WatchTopic topic) => Move(topic, []);

    /// <summary>Subscribes a topic again at a member that has failed. Its watchers replay the member's log when it responds.</summary>
    public void Resubscribe(WatchTopic topic, ReplicaId member)
    {
        if (!topic.Positions.Unconfirm(member)) return;
        scheduler.After(RetryMilliseconds, () =>
        {
            if (topic.Members.Contains(member)) Change(member)?.Add(topic.Filter);
        });
    }

    /// <summary>Sends the filters that have changed, and resumes the feeds that were paused.</summary>
    public void Flush()
    {
        foreach (var feed in _changed)
        {
            feed.Flush();
            if (!feed.IsPaused) _changed.Remove(feed);
        }
    }

    /// <summary>Makes <see cref="Flush"/> visit a member's feed, and returns the feed; null if the member has left the ring.</summary>
    public ChangeFeed? Change(ReplicaId member)
    {
        if (_byMember.TryGetValue(member, out var feed)) _changed.Add(feed);
        return feed;
    }

    private void Move(WatchTopic topic, ImmutableArray<ReplicaId> members)
    {
        if (members.SequenceEqual(topic.Members)) return;
        foreach (var member in topic.Members.Except(members))
        {
            topic.Positions.Unconfirm(member);
            Change(member)?.Remove(topic.Filter);
        }

        foreach (var member in members.Except(topic.Members)) Change(member)?.Add(topic.Filter);
        topic.Members = members;
        topic.Positions.OnMembersChanged();
    }
}
