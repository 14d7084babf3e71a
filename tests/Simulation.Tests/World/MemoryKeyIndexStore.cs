using AkkaKv.Storage;

namespace AkkaKv.Simulation.Tests;

/// <summary>The entries of a simulated node's key index. They survive restarts, and can fail or become corrupt.</summary>
internal sealed class MemoryKeyIndexStore : IKeyIndexStore
{
    private readonly SortedDictionary<(long Index, byte[] Key), KeyLifetime> _keys = new(Comparer<(long Index, byte[] Key)>.Create(
        (x, y) => x.Index != y.Index ? x.Index.CompareTo(y.Index) : x.Key.AsSpan().SequenceCompareTo(y.Key)));

    private byte[]? _state;
    private ulong _stamp;
    private bool _isDamaged;
    private int _failures;

    /// <summary>True while commits fail. Every second failed commit takes effect nevertheless, as after a failed sync.</summary>
    public bool IsFailing { get; set; }

    public bool IsWritable { get; private set; }

    public bool IsCorrupt { get; private set; }

    /// <summary>Damages the entries. The next scan or open finds out.</summary>
    public void Corrupt() => _isDamaged = true;

    /// <summary>Copies the index as an operator would, without the stamp. Returns an action that puts the copy back.</summary>
    public Action Copy()
    {
        var (keys, state) = (_keys.ToList(), _state);
        return () =>
        {
            _keys.Clear();
            foreach (var (key, lifetime) in keys) _keys.Add(key, lifetime);
            _state = state;
        };
    }

    public ulong ReadStamp() => _stamp;

    public void WriteStamp(ulong stamp)
    {
        if (!IsFailing || ++_failures % 2 == 0) _stamp = stamp;
        if (IsFailing) throw new IOException("The simulated key index's stamp cannot be written.");
    }

    public KeyIndexState? Open()
    {
        Close();
        if (_isDamaged) throw new InvalidDataException("The simulated key index is corrupt.");
        IsWritable = !IsFailing;
        return _state is null ? null : KeyIndexState.Decode(_state);
    }

    public void Commit(IEnumerable<KeyChange> changes, KeyIndexState state)
    {
        if (IsWritable && (!IsFailing || ++_failures % 2 == 0))
        {
            foreach (var change in changes.ToList())
            {
                if (change.IsAdded) _keys[(change.Index, change.Key.ToArray())] = change.Lifetime;
                else _keys.Remove((change.Index, change.Key.ToArray()));
            }

            _state = state.Encode();
        }

        IsWritable &= !IsFailing;
        if (!IsWritable) throw new IOException("The simulated key index cannot be written.");
    }

    public IEnumerable<KeyChange> Scan(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, long index = KeyChange.KeyOrder)
    {
        IsCorrupt = _isDamaged;
        if (IsCorrupt) throw new CorruptionException("keys", 0, "the simulated key index is corrupt");
        return _keys.Where(entry => entry.Key.Index == index && new Protocol.KeyBounds(from, until).Contains(entry.Key.Key))
            .Select(entry => new KeyChange(entry.Key.Key, entry.Value) { Index = index });
    }

    public KeyLifetime LifetimeOf(ReadOnlySpan<byte> key, long index) => _keys.GetValueOrDefault((index, key.ToArray()));

    public long SizeOf(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until, long index = KeyChange.KeyOrder) => 0;

    public bool IsSparse(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until, long index, long liveBytes) => false;

    public void Compact(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, long index, KeyLifetime expired) =>
        throw new NotSupportedException();

    public void Drop(long index)
    {
        foreach (var key in _keys.Keys.Where(key => key.Index == index).ToList()) _keys.Remove(key);
    }

    public void Delete()
    {
        Close();
        _keys.Clear();
        (_state, _isDamaged) = (null, false);
        _stamp = 0;
    }

    public void Close() => IsWritable = IsCorrupt = false;
}
