namespace AkkaKv.Node;

/// <summary>Limits the memory of the events of all topics, by evicting the oldest.</summary>
internal sealed class EventBuffer(long limitBytes)
{
    private readonly LinkedList<(TopicEvents Topic, ResolvedKey Event)> _byAge = [];

    public long Bytes { get; private set; }

    public LinkedListNode<(TopicEvents, ResolvedKey)> Add(TopicEvents topic, ResolvedKey resolved)
    {
        Bytes += resolved.Bytes;
        return _byAge.AddLast((topic, resolved));
    }

    public void Remove(LinkedListNode<(TopicEvents Topic, ResolvedKey Event)> node)
    {
        Bytes -= node.Value.Event.Bytes;
        _byAge.Remove(node);
    }

    /// <summary>Evicts events until the buffer is within its limit. Call it after the waiting watchers have been served.</summary>
    public void Trim()
    {
        while (Bytes > limitBytes && _byAge.First is { Value: var oldest }) oldest.Topic.Evict(oldest.Event.Key);
    }
}
