using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The key changes that are durable in a store's commit log, but have not been applied to its key index. Thread-safe.</summary>
internal sealed class KeyBacklog
{
    /// <summary>The size of the changes that are worth a commit of their own.</summary>
    public const int BatchBytes = 256 * 1024;

    private readonly Lock _gate = new();
    private readonly Queue<(ulong Sequence, byte[] Changes)> _notes = new();
    private long _bytes;
    private ulong _after;
    private ulong _through;

    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The sequence number after which the backlog has every change. An index that ends earlier has a gap.</summary>
    public ulong After => Volatile.Read(ref _after);

    /// <summary>The sequence number of the store's last batch.</summary>
    public ulong Through => Volatile.Read(ref _through);

    /// <summary>Appends the encoded <see cref="KeyChanges"/> of the next batch, which may be empty.</summary>
    /// <returns>True if the backlog is no longer empty, or holds a full batch.</returns>
    public bool Add(ulong sequence, ReadOnlySpan<byte> changes)
    {
        lock (_gate)
        {
            _through = sequence;
            if (changes.IsEmpty) return false;
            _notes.Enqueue((sequence, changes.ToArray()));
            _bytes += changes.Length;
            return _notes.Count == 1 || _bytes >= BatchBytes;
        }
    }

    /// <summary>Forgets the changes up to a sequence number, because they were applied or are unavailable.</summary>
    public void Discard(ulong sequence)
    {
        lock (_gate)
        {
            (_after, _through) = (Math.Max(_after, sequence), Math.Max(_through, sequence));
            while (_notes.TryPeek(out var note) && note.Sequence <= sequence) _bytes -= _notes.Dequeue().Changes.Length;
        }
    }

    /// <summary>The current additions within the ranges of some scans.</summary>
    public List<KeyChange> AddedIn(ReplicaKeyScan[] scans)
    {
        List<KeyChange> added = [];
        foreach (var change in Snapshot().Changes)
        {
            if (change.IsAdded && IsInAny(scans, change)) added.Add(change);
        }

        return added;
    }

    /// <summary>The current changes in order, and the sequence number that they reach.</summary>
    public (IEnumerable<KeyChange> Changes, ulong Through) Snapshot()
    {
        lock (_gate) return (_notes.ToArray().SelectMany(note => KeyChanges.Read(note.Changes)), _through);
    }

    private static bool IsInAny(ReplicaKeyScan[] scans, KeyChange change)
    {
        foreach (var scan in scans)
        {
            if (change.Index == scan.Index && new KeyBounds(scan.From, scan.Until).Contains(change.Key)) return true;
        }

        return false;
    }
}
