using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The tokens at which a collection keeps its pages and anchors, so that it needs only the replicas of its key.</summary>
/// <param name="First">The first token of the key's partition.</param>
/// <param name="Extent">The distance to the last token. The range may wrap around.</param>
internal readonly record struct PageHome(ulong First, ulong Extent)
{
    /// <summary>A collection gets another partition for each multiple of this size, so that it cannot fill a few disks.</summary>
    public const long BytesPerPartition = 256 * 1024 * 1024;

    /// <summary>Naming a page takes this many hashes on average. In a larger ring, a collection spans adjacent partitions.</summary>
    private const int PartitionLimit = 4_096;

    public static PageHome Anywhere { get; } = new(0, ulong.MaxValue);

    /// <summary>The content type of the anchor of a collection whose pages are all here.</summary>
    public string AnchorType => string.Create(CultureInfo.InvariantCulture, $"application/vnd.akkakv.anchor; home={First:x}+{Extent:x}");

    /// <param name="key">The collection's stored key.</param>
    /// <param name="partitions">The ring's number of partitions.</param>
    /// <param name="bytes">The size of the collection's leaves.</param>
    public static PageHome Of(ReadOnlySpan<byte> key, int partitions, long bytes = 0)
    {
        var slices = (ulong)Math.Min(partitions, PartitionLimit);
        var used = 1 + (ulong)(bytes / BytesPerPartition);
        if (used >= slices) return Anywhere;
        var sliceTokens = (ulong.MaxValue / slices) + 1;
        return new PageHome(Token.Of(key).Value / sliceTokens * sliceTokens, (used * sliceTokens) - 1);
    }

    public bool Contains(Token token) => unchecked(token.Value - First) <= Extent;
}
