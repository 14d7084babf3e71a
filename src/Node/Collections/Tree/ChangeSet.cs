using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Collects the changes of one operation, so that they enter the tree together and in the order of their keys.</summary>
internal sealed class ChangeSet
{
    private const int FullBytes = 1024 * 1024;
    private const int EntryBytes = 16;

    private readonly Dictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> _changes = new(KeyComparer.Instance);
    private int _bytes;

    /// <summary>The effect on the number of entries.</summary>
    public int Delta { get; private set; }

    public bool IsFull => _bytes >= FullBytes;

    public TreeEntry? Find(ReadOnlyMemory<byte> key) => _changes.TryGetValue(key, out var value) ? new TreeEntry(key, value) : null;

    public void Add(TreeEntry change)
    {
        Delta += ChangeBuffer.DeltaOf(change);
        _bytes += EntryBytes + change.Key.Length + change.Value.Length;
        if (_changes.TryAdd(change.Key, change.Value)) return;
        if (ChangeBuffer.Combine(Find(change.Key)!.Value, change) is { } combined) _changes[change.Key] = combined.Value;
        else _changes.Remove(change.Key);
    }

    public TreePage ApplyTo(TreePage root)
    {
        if (_changes.Count == 0) return root;
        var sorted = new TreeEntry[_changes.Count];
        var place = 0;
        foreach (var (key, value) in _changes) sorted[place++] = new TreeEntry(key, value);
        Array.Sort(sorted, static (left, right) => left.Key.Span.SequenceCompareTo(right.Key.Span));
        return ChangeBuffer.Apply(root, sorted);
    }
}
