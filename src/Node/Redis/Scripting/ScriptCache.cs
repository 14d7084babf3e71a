namespace AkkaKv.Node;

/// <summary>A node's scripts by hash. It evicts the least recently used ones, which clients then resend. Thread-safe.</summary>
internal sealed class ScriptCache(int entryLimit, long bytesLimit)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, LinkedListNode<Entry>> _byHash = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The most recently used script is last.</summary>
    private readonly LinkedList<Entry> _byUse = [];

    public int Count => _byHash.Count;

    public long Bytes { get; private set; }

    /// <summary>Finds a script, and counts that as a use.</summary>
    public Script? Find(string hash)
    {
        lock (_gate)
        {
            if (!_byHash.TryGetValue(hash, out var node)) return null;
            _byUse.Remove(node);
            _byUse.AddLast(node);
            return node.Value.Script;
        }
    }

    /// <summary>Adds a script. It stays until the next one is added even if it exceeds the limit by itself.</summary>
    public void Add(Script script)
    {
        lock (_gate)
        {
            Remove(script.Hash);
            var entry = new Entry(script, script.MemoryBytes);
            _byHash[script.Hash] = _byUse.AddLast(entry);
            Bytes += entry.Bytes;
            while (Count > 1 && (Count > entryLimit || Bytes > bytesLimit)) Remove(_byUse.First!.Value.Script.Hash);
        }
    }

    /// <summary>Updates a script's size after compilation, or removes the script if it is invalid.</summary>
    public void Update(Script script)
    {
        lock (_gate)
        {
            if (script.IsInvalid) Remove(script.Hash);
            else if (_byHash.TryGetValue(script.Hash, out var node) && node.Value.Bytes != script.MemoryBytes) Add(script);
        }
    }

    public void Clear()
    {
        lock (_gate)
        {
            _byHash.Clear();
            _byUse.Clear();
            Bytes = 0;
        }
    }

    private void Remove(string hash)
    {
        if (!_byHash.Remove(hash, out var node)) return;
        _byUse.Remove(node);
        Bytes -= node.Value.Bytes;
    }

    private readonly record struct Entry(Script Script, long Bytes);
}
