using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The writes of one run of a transaction's body, with one savepoint. Null deletes a key.</summary>
/// <param name="large">Takes the values that do not fit in memory; null for an ordinary run.</param>
/// <param name="residentLimitBytes">The size of the values that a large run keeps in memory.</param>
internal sealed class WriteSet(LargeWorkspace? large, long residentLimitBytes)
{
    private Dictionary<ReadOnlyMemory<byte>, StoredValue?> _recent = new(KeyComparer.Instance);

    /// <summary>The writes before the savepoint, which <see cref="_recent"/> overrides.</summary>
    private Dictionary<ReadOnlyMemory<byte>, StoredValue?>? _saved;
    private TransactionSize _savedSize;

    /// <summary>The recent keys whose values are in memory, and their size.</summary>
    private List<ReadOnlyMemory<byte>>? _resident;
    private long _residentBytes;

    public TransactionSize Size { get; private set; }

    /// <summary>The last write of each key. Its value may have been spilled.</summary>
    public IEnumerable<KeyValuePair<ReadOnlyMemory<byte>, StoredValue?>> All
    {
        get
        {
            if (_saved is null) return _recent;
            return _recent.Count == 0 ? _saved : _saved.Where(write => !_recent.ContainsKey(write.Key)).Concat(_recent);
        }
    }

    /// <summary>The value may have been spilled.</summary>
    public bool TryGet(ReadOnlyMemory<byte> key, out StoredValue? value) =>
        _recent.TryGetValue(key, out value) || _saved?.TryGetValue(key, out value) == true;

    public void Set(ReadOnlyMemory<byte> key, StoredValue? value)
    {
        var isFirst = !TryGet(key, out var previous);
        Size = Size.WithWrite(key.Span, isFirst, previous, value);
        if (large is not null) CountResident(key, value);
        _recent[key] = value;
        if (_residentBytes > residentLimitBytes) Spill();
    }

    public void SetSavepoint()
    {
        _savedSize = Size;
        if (_recent.Count == 0) return;
        if (_saved is null)
        {
            _saved = _recent;
            _recent = new(KeyComparer.Instance);
            return;
        }

        foreach (var (key, value) in _recent) _saved[key] = value;
        _recent.Clear();
    }

    /// <summary>Undoes the writes since the last savepoint, or since the start.</summary>
    public void RollBackToSavepoint()
    {
        _recent.Clear();
        Size = _savedSize;
    }

    public void Clear()
    {
        _saved = null;
        _savedSize = default;
        RollBackToSavepoint();
    }

    private static int ResidentBytesOf(StoredValue? value) => value is null || SpillFile.IsSpilled(value.Bytes) ? 0 : value.Bytes.Length;

    /// <summary>A value that is replaced again and again stays in memory, unless the others fill it.</summary>
    private void CountResident(ReadOnlyMemory<byte> key, StoredValue? value)
    {
        var before = ResidentBytesOf(_recent.GetValueOrDefault(key));
        var after = ResidentBytesOf(value);
        _residentBytes += after - before;
        _resident ??= [];
        if (before < SpillFile.SmallestBytes && after >= SpillFile.SmallestBytes) _resident.Add(key);
    }

    private void Spill()
    {
        foreach (var key in _resident!)
        {
            if (_recent.GetValueOrDefault(key) is { } value) _recent[key] = large!.Spill(value);
        }

        _resident.Clear();
        _residentBytes = 0;
    }
}
