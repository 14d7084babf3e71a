using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Finds the topics whose watches should move to another node, because this one reaches too few of their owners.</summary>
/// <remarks>
/// <para>It uses reachability instead of failed reads, because a node that reaches none of a key's owners gets no report to read.</para>
/// <para>A watch of a key has nothing to lose by moving. A watch of a prefix still delivers its other keys, and at a new node its replay
/// would wait for the unreadable ones. It is therefore stalled only if a peer is known to reach a majority for all of its keys.</para>
/// </remarks>
internal sealed class StallDetector(WatchEnvironment environment)
{
    /// <summary>The topics that were stalled at the last sweep, and since when, in monotonic milliseconds.</summary>
    private Dictionary<WatchTopic, long> _stalled = [];

    /// <summary>Returns the topics that have been stalled at every sweep for the progress interval.</summary>
    public List<WatchTopic> Sweep(Ring ring, IEnumerable<WatchTopic> topics)
    {
        var (now, before) = (environment.Now, _stalled);
        _stalled = FindStalled(ring, topics).ToDictionary(topic => topic, topic => before.GetValueOrDefault(topic, now));
        var limit = now - environment.Settings.ProgressInterval.TotalMilliseconds;
        return [.. _stalled.Where(entry => entry.Value <= limit).Select(entry => entry.Key)];
    }

    private IEnumerable<WatchTopic> FindStalled(Ring ring, IEnumerable<WatchTopic> topics)
    {
        Func<ReplicaId, bool> canReach = environment.CanReach;
        // A majority in each data center suffices for every key, so an outage of a single node costs no work for each topic.
        if (CanReadAll(ring, Consistency.EachQuorum, canReach)) yield break;
        Dictionary<Consistency, bool> isStalledAt = [];
        foreach (var topic in topics)
        {
            if (!topic.Filter.IsPrefix)
            {
                if (AgreedReadOperation.MajorityOf(ring, topic.Filter.Key, environment.Self).Unreachable(canReach) is not null)
                    yield return topic;
                continue;
            }

            var level = CandidateOperation.LevelOf(ring, topic.Filter.Key);
            if (!isStalledAt.TryGetValue(level, out var isStalled))
                isStalledAt.Add(level, isStalled = !CanReadAll(ring, level, canReach) && CanPeerReadAll(ring, level));
            if (isStalled) yield return topic;
        }
    }

    /// <summary>Considers only this data center, because a client may be unable to use any other.</summary>
    private bool CanPeerReadAll(Ring ring, Consistency level) => ring.In([.. ring.Members], ring.DataCenterOf(environment.Self))
        .Select(member => member.ReplicaId)
        .Where(peer => peer != environment.Self && environment.CanReach(peer))
        .Any(peer => CanReadAll(ring, level, owner => environment.IsReachableFrom(peer, owner)));

    private bool CanReadAll(Ring ring, Consistency level, Func<ReplicaId, bool> canReach)
    {
        var dataCenter = ring.DataCenterOf(environment.Self);
        return Enumerable.Range(0, ring.Document.Partitions.Length)
            .All(partition => ring.RequirementOf(partition, level, 0, dataCenter, isWrite: true).Unreachable(canReach) is null);
    }
}
