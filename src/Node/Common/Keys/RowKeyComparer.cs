using System.Buffers.Binary;

namespace AkkaKv.Node;

/// <summary>Compares row keys by content. A row key begins with its token, which is already a hash.</summary>
internal sealed class RowKeyComparer : IEqualityComparer<byte[]>
{
    public static RowKeyComparer Instance { get; } = new();

    /// <inheritdoc/>
    public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

    /// <inheritdoc/>
    public int GetHashCode(byte[] rowKey) => BinaryPrimitives.ReadUInt64LittleEndian(rowKey).GetHashCode();
}
