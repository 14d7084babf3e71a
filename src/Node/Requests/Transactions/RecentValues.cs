using AkkaKv.Protocol;
using BitFaster.Caching.Lru;

namespace AkkaKv.Node;

/// <summary>Small values that this node's scripts have recently used, as guesses for undeclared keys. Thread-safe.</summary>
/// <remarks>Every guess is compared with the stored value, so an outdated one only costs another run.</remarks>
internal sealed class RecentValues
{
    private const int Capacity = 2_048;
    private const int EntryBytesLimit = 1_024;

    private readonly Lazy<ClassicLru<ReadOnlyMemory<byte>, StoredValue>> _values =
        new(() => new(concurrencyLevel: 1, Capacity, KeyComparer.Instance));

    public StoredValue? Find(ReadOnlyMemory<byte> key) => _values.IsValueCreated && _values.Value.TryGet(key, out var value) ? value : null;

    /// <summary>Copies the key and the value, which may be parts of larger buffers.</summary>
    public void Update(ReadOnlyMemory<byte> key, StoredValue? value)
    {
        if (value is not null && MayGuess(key, value))
            _values.Value.AddOrUpdate(key.ToArray(), value with { Bytes = value.Bytes.ToArray() });
        else if (_values.IsValueCreated)
            _values.Value.TryRemove(key);
    }

    /// <summary>Pages must be loaded after their head. Otherwise, a mismatch with an unchanged head would not prove damage.</summary>
    private static bool MayGuess(ReadOnlyMemory<byte> key, StoredValue value) => key.Length + value.Bytes.Length <= EntryBytesLimit
        && !TransactionKeys.Contains(key.Span) && CollectionHead.IdOf(value.Bytes, value.ContentType) == Guid.Empty;
}
