using System.Buffers.Binary;
using System.IO.Hashing;

namespace AkkaKv.Node;

/// <summary>The value of a collection's key. Its checksums cover every page, so it identifies the whole collection.</summary>
/// <param name="Id">Names the pages and the anchor; empty if the root holds all entries.</param>
/// <param name="LastPage">The highest page number that has been used under this ID.</param>
/// <param name="Metadata">Up to 255 bytes that depend on the type.</param>
/// <param name="Root">The root of the tree.</param>
internal readonly record struct CollectionHead(Guid Id, long LastPage, ReadOnlyMemory<byte> Metadata, TreePage Root)
{
    private const byte Inline = 1, Paged = 2, Buffered = 3;
    private const int IdBytes = 16;

    public static CollectionHead Empty { get; } = new(Guid.Empty, 0, default, TreePage.Of(height: 0));

    public bool IsPaged => Id != Guid.Empty;

    /// <summary>True if branches may hold changes, and the index of a sorted set may have <see cref="StaleMembers"/>.</summary>
    public bool IsBuffered { get; init; }

    /// <summary>The ID of the collection that a stored value heads; empty if the value has no pages.</summary>
    public static Guid IdOf(ReadOnlyMemory<byte> value, string contentType) =>
        CollectionTypes.Of(contentType, CollectionForm.Head) is not null && value.Length > IdBytes && value.Span[0] is Paged or Buffered
            ? new Guid(value.Span.Slice(1, IdBytes))
            : Guid.Empty;

    /// <summary>True if a stored value is a head with <see cref="IsBuffered"/>.</summary>
    public static bool HasBuffers(ReadOnlyMemory<byte> value, string contentType) =>
        value.Span is [Buffered, ..] && IdOf(value, contentType) != Guid.Empty;

    /// <summary>Derives an ID. Its first four bytes name the restore that created the collection, or are zero.</summary>
    public static Guid DeriveId(Guid source, uint restore)
    {
        var bytes = XxHash128.Hash(source.ToByteArray());
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, restore);
        return new Guid(bytes);
    }

    public static uint RestoreOf(Guid id) => BinaryPrimitives.ReadUInt32LittleEndian(id.ToByteArray());

    /// <summary>Copies the value of a head that has pages, with another ID.</summary>
    public static byte[] WithId(ReadOnlySpan<byte> value, Guid id) => [value[0], .. id.ToByteArray(), .. value[(1 + IdBytes)..]];

    /// <exception cref="CollectionException">The value is not a head.</exception>
    public static CollectionHead Decode(ReadOnlyMemory<byte> value)
    {
        var bytes = value.Span;
        var start = bytes is [Paged or Buffered, ..] ? 2 + IdBytes + sizeof(long) : 2;
        var isKnown = bytes is [Inline or Paged or Buffered, ..] && bytes.Length >= start;
        if (!isKnown || bytes.Length < start + bytes[start - 1] + Empty.Root.Bytes.Length)
            throw new CollectionException("The collection has a format that this release does not support.");
        var head = Empty with { Metadata = value.Slice(start, bytes[start - 1]), Root = new TreePage(value[(start + bytes[start - 1])..]) };
        if (bytes[0] == Inline) return head;
        return head with
        {
            Id = new(bytes.Slice(1, IdBytes)),
            LastPage = BinaryPrimitives.ReadInt64LittleEndian(bytes[(1 + IdBytes)..]),
            IsBuffered = bytes[0] == Buffered,
        };
    }

    public byte[] Encode()
    {
        Span<byte> prefix = stackalloc byte[1 + IdBytes + sizeof(long)];
        var pagedFormat = IsBuffered ? Buffered : Paged;
        prefix[0] = IsPaged ? pagedFormat : Inline;
        Id.TryWriteBytes(prefix[1..]);
        BinaryPrimitives.WriteInt64LittleEndian(prefix[(1 + IdBytes)..], LastPage);
        return [.. IsPaged ? prefix : prefix[..1], checked((byte)Metadata.Length), .. Metadata.Span, .. Root.Bytes.Span];
    }
}
