namespace AkkaKv.Node;

/// <summary>Compares names by their bytes. The hash is randomized, because clients choose the names.</summary>
internal sealed class ChannelNameComparer : IEqualityComparer<ReadOnlyMemory<byte>>
{
    public static ChannelNameComparer Instance { get; } = new();

    /// <inheritdoc/>
    public bool Equals(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => x.Span.SequenceEqual(y.Span);

    /// <inheritdoc/>
    public int GetHashCode(ReadOnlyMemory<byte> obj)
    {
        var hash = default(HashCode);
        hash.AddBytes(obj.Span);
        return hash.ToHashCode();
    }
}
