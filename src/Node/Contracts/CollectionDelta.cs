using System.Buffers.Binary;
using System.Text.Json;

namespace AkkaKv.Node;

/// <summary>The leaves of a list or stream that a client lacks. Each leaf is named by its checksum.</summary>
/// <remarks>
/// A client repeats its request, each time naming the leaves that it has, until a response has <see cref="Order"/>. It then holds the whole
/// collection as it was at that last request. Only the leaves that change meanwhile are transferred again.
/// </remarks>
/// <param name="Leaves">The elements of some of the missing leaves.</param>
/// <param name="MissingBytes">The size of the missing leaves that did not fit in this response.</param>
/// <param name="Order">The checksums of all leaves, in order; null while some are missing.</param>
/// <param name="Trailer">The elements that follow the last leaf.</param>
internal sealed record CollectionDelta(
    IReadOnlyList<CollectionLeaf> Leaves, long MissingBytes, IReadOnlyList<ulong>? Order, IReadOnlyList<ReadOnlyMemory<byte>[]> Trailer)
{
    public static byte[] EncodeChecksums(IReadOnlyCollection<ulong> checksums)
    {
        var bytes = new byte[checksums.Count * sizeof(ulong)];
        foreach (var (index, checksum) in checksums.Index())
            BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(index * sizeof(ulong)), checksum);
        return bytes;
    }

    /// <exception cref="FormatException">The length is not a multiple of eight.</exception>
    public static ulong[] DecodeChecksums(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length % sizeof(ulong) != 0) throw new FormatException("each checksum must have eight bytes");
        var checksums = new ulong[bytes.Length / sizeof(ulong)];
        for (var i = 0; i < checksums.Length; i++) checksums[i] = BinaryPrimitives.ReadUInt64LittleEndian(bytes[(i * sizeof(ulong))..]);
        return checksums;
    }

    /// <exception cref="FormatException">The text is not a delta.</exception>
    public static CollectionDelta Decode(ReadOnlyMemory<byte> text)
    {
        try
        {
            using var document = JsonDocument.Parse(text);
            var json = document.RootElement;
            var leaves = json.GetProperty("leaves").EnumerateArray().Select(leaf => new CollectionLeaf(
                DecodeChecksums(leaf.GetProperty("checksum").GetBytesFromBase64()).Single(),
                CollectionPart.DecodeElements(leaf.GetProperty("elements"))));
            return new CollectionDelta(
                [.. leaves],
                json.GetProperty("missingBytes").GetInt64(),
                json.TryGetProperty("order", out var order) ? DecodeChecksums(order.GetBytesFromBase64()) : null,
                CollectionPart.DecodeElements(json.GetProperty("trailer")));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            throw new FormatException("the leaves of a collection are malformed", e);
        }
    }

    public byte[] Encode() => CollectionPart.Encode(json =>
    {
        json.WriteNumber("missingBytes", MissingBytes);
        if (Order is not null) json.WriteBase64String("order", EncodeChecksums(Order));
        json.WriteStartArray("leaves");
        foreach (var leaf in Leaves) json.WriteRawValue(leaf.Encode(), skipInputValidation: true);
        json.WriteEndArray();
    }, "trailer", Trailer);
}

internal sealed record CollectionLeaf(ulong Checksum, IReadOnlyList<ReadOnlyMemory<byte>[]> Elements)
{
    public byte[] Encode() => CollectionPart.Encode(
        json => json.WriteBase64String("checksum", CollectionDelta.EncodeChecksums([Checksum])), "elements", Elements);
}
