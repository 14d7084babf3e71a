namespace AkkaKv.Storage;

/// <summary>
/// Iterates over rows by ascending key and then newest first, or in exactly the reverse order. The current row is valid until the iterator
/// moves. Not thread-safe. The caller must keep the underlying memtables and tables alive.
/// </summary>
/// <remarks>
/// A seek sets the direction until the next seek: only <see cref="MoveNext"/> may follow <see cref="Seek"/>, and only
/// <see cref="MovePrevious"/> may follow <see cref="SeekBefore"/>. This keeps merging simple, and no scan changes direction.
/// </remarks>
internal abstract class RowIterator
{
    /// <summary>False before the first seek and past either end. The other properties must not be read then.</summary>
    public abstract bool IsValid { get; }

    public abstract ReadOnlySpan<byte> Key { get; }

    public abstract ulong Sequence { get; }

    public abstract RowKind Kind { get; }

    public abstract ReadOnlySpan<byte> Value { get; }

    /// <summary>Moves to the first row at or after <paramref name="key"/>. An empty key selects the first row.</summary>
    public abstract void Seek(ReadOnlySpan<byte> key);

    /// <summary>Moves to the last row before <paramref name="key"/>. An empty key selects the last row.</summary>
    public abstract void SeekBefore(ReadOnlySpan<byte> key);

    public abstract void MoveNext();

    public abstract void MovePrevious();

    /// <summary>
    /// Returns the iterator's buffers to the pool. Optional, and unnecessary once the iterator is exhausted. Only a seek may follow.
    /// </summary>
    public virtual void Close()
    {
    }
}
