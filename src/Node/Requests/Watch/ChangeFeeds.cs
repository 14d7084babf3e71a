using System.Collections.Immutable;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The feeds from all members of the ring. A prefix is subscribed at every member, and a key at its owners.</summary>
internal sealed class ChangeFeeds(WatchEnvironment environment, WatchScheduler scheduler, IFeedListener listener)
{
    private readonly HashSet<ChangeFeed> _changed = [];
    private Dictionary<ReplicaId, ChangeFeed> _byMember = [];
    private Ring _ring = null!;

    /// <summary>The feeds, in the ring's order of members.</summary>
    public ImmutableArray<ChangeFeed> All { get; private set; } = [];

    /// <summary>
    /// A hash of the members, the replica count and the conflict rules. Positions do not carry over to another configuration: a new member
    /// may have committed changes before it had a session, a removed one may have unsent changes, and the other two change what readers
    /// see without a commit.
    /// </summary>
    public uint Configuration { get; private set; }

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
        ulong[] identity =
        [
            (ulong)ring.OwnerLists.Max(list => list.Owners.Length),
            .. All.Select(feed => feed.Member.Value),
            .. ring.Document.ConflictRules.Select(rule => XxHash3.HashToUInt64(rule.Prefix.AsSpan(), (long)rule.Policy)),
        ];
        Configuration = XxHash32.HashToUInt32(MemoryMarshal.AsBytes(identity.AsSpan()));
    }

    /// <summary>Subscribes a topic at the members that hold its keys under the current ring, and nowhere else.</summary>
    public void Subscribe(WatchTopic topic) => Move(topic, topic.Filter.IsPrefix
        ? [.. All.Select(feed => feed.Member)]
        : _ring.WriteOwnerIdsOf(_ring.PartitionOf(Token.Of(topic.Filter.Key.Span))));

    public void Unsubscribe(WatchTopic topic) => Move(topic, []);

    /// <summary>Gives up on a member's earlier changes to a topic. Its watchers are reset when the member responds again.</summary>
    public void Resubscribe(WatchTopic topic, ReplicaId member)
    {
        if (topic.Unconfirm(member)) Change(member)?.Add(topic.Filter);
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
            topic.Unconfirm(member);
            Change(member)?.Remove(topic.Filter);
        }

        foreach (var member in members.Except(topic.Members)) Change(member)?.Add(topic.Filter);
        topic.Members = members;
    }
}
