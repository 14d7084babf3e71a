using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The recent events of a topic, which its watchers read at their own pace. Each has a sequence number, and replaces the key's earlier one.
/// </summary>
internal sealed class TopicEvents(EventBuffer buffer)
{
    /// <summary>The maximum number of events in a batch.</summary>
    public const int BatchEvents = 256;

    /// <summary>A batch ends with the event that reaches this size.</summary>
    public const int BatchBytes = 1024 * 1024;

    /// <summary>The entries by sequence number. Removed ones stay until they are the majority.</summary>
    private readonly List<Entry> _entries = [];
    private readonly Dictionary<ReadOnlyMemory<byte>, Entry> _byKey = new(KeyComparer.Instance);

    /// <summary>The last batch, which the other watchers at the same cursor receive too.</summary>
    private (long Cursor, bool OmitsValues, long OldestRead, long Next, ImmutableArray<WatchEvent> Events)? _shared;

    /// <summary>The sequence number of the latest event.</summary>
    public long End { get; private set; }

    /// <summary>The sequence number of the latest event that was evicted. A watcher with an earlier cursor has missed it.</summary>
    public long Evicted { get; private set; }

    public ResolvedKey? Find(ReadOnlyMemory<byte> key) => _byKey.GetValueOrDefault(key)?.Event;

    public void Add(ResolvedKey resolved)
    {
        Remove(resolved.Key);
        var entry = new Entry(++End) { Node = buffer.Add(this, resolved) };
        _entries.Add(entry);
        _byKey.Add(resolved.Key, entry);
    }

    public void Evict(ReadOnlyMemory<byte> key) => Evicted = Remove(key)!.Sequence;

    public void Clear()
    {
        foreach (var key in _byKey.Keys.ToList()) Remove(key);
    }

    /// <summary>Returns the next batch after a cursor, and advances the cursor.</summary>
    /// <param name="cursor">The sequence number of the last event that the watcher has passed.</param>
    /// <param name="joinedAt">Skips events from reads that began before this stamp. The watcher may have seen newer states.</param>
    /// <param name="omitsValues">True to leave the values out.</param>
    public ImmutableArray<WatchEvent> Read(ref long cursor, long joinedAt, bool omitsValues)
    {
        if (_shared is { } shared && (shared.Cursor, shared.OmitsValues) == (cursor, omitsValues) && joinedAt < shared.OldestRead)
        {
            cursor = shared.Next;
            return shared.Events;
        }

        var (events, from, oldestRead, bytes) = (ImmutableArray.CreateBuilder<WatchEvent>(), cursor, long.MaxValue, 0);
        var next = IndexAfter(cursor);
        for (; next < _entries.Count && events.Count < BatchEvents && bytes < BatchBytes; next++)
        {
            if (_entries[next].Event is not { } resolved) continue;
            oldestRead = Math.Min(oldestRead, resolved.StartedAt);
            if (resolved.StartedAt < joinedAt) continue;
            events.Add(resolved.ToEvent(omitsValues));
            bytes += resolved.Bytes;
        }

        cursor = next == _entries.Count ? End : _entries[next].Sequence - 1;
        var batch = events.DrainToImmutable();
        if (joinedAt < oldestRead) _shared = (from, omitsValues, oldestRead, cursor, batch);
        return batch;
    }

    private Entry? Remove(ReadOnlyMemory<byte> key)
    {
        _shared = null;
        if (!_byKey.Remove(key, out var entry)) return null;
        buffer.Remove(entry.Node!);
        entry.Node = null;
        if (_entries.Count > 2 * _byKey.Count) _entries.RemoveAll(removed => removed.Node is null);
        return entry;
    }

    private int IndexAfter(long sequence)
    {
        var (low, high) = (0, _entries.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (_entries[middle].Sequence <= sequence) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    private sealed class Entry(long sequence)
    {
        public long Sequence => sequence;

        /// <summary>The event's place in the <see cref="EventBuffer"/>; null once it is replaced or evicted.</summary>
        public LinkedListNode<(TopicEvents Topic, ResolvedKey Event)>? Node { get; set; }

        public ResolvedKey? Event => Node?.Value.Event;
    }
}
