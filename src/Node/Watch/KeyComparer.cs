using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Compares keys by content, in byte order.</summary>
internal sealed class KeyComparer : IEqualityComparer<ReadOnlyMemory<byte>>, IComparer<ReadOnlyMemory<byte>>
{
    public static KeyComparer Instance { get; } = new();

    public int Compare(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => KeyBounds.Compare(x, y);

    public bool Equals(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => x.Span.SequenceEqual(y.Span);

    public int GetHashCode(ReadOnlyMemory<byte> key) => new KeyFilter(key, IsPrefix: false).GetHashCode();
}
