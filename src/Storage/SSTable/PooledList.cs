using System.Buffers;

namespace AkkaKv.Storage;

/// <summary>A list whose array comes from the shared pool. Mutable, so it must not be copied. The default value is empty.</summary>
internal struct PooledList<T>
    where T : unmanaged
{
    private const int MinCapacity = 1024;

    private T[]? _items;

    public int Count { get; private set; }

    /// <summary>Valid until the list changes.</summary>
    public readonly Span<T> Items => _items.AsSpan(0, Count);

    public void Add(T item)
    {
        if (_items is null || Count == _items.Length)
        {
            var larger = ArrayPool<T>.Shared.Rent(Math.Max(2 * Count, MinCapacity));
            Items.CopyTo(larger);
            Replace(larger);
        }

        _items![Count++] = item;
    }

    /// <summary>Empties the list and returns its array to the pool.</summary>
    public void Return()
    {
        Replace(null);
        Count = 0;
    }

    private void Replace(T[]? items)
    {
        if (_items is not null)
            ArrayPool<T>.Shared.Return(_items);
        _items = items;
    }
}
