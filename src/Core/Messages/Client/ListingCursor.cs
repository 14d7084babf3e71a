using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;

namespace AkkaKv.Protocol;

/// <summary>Binds the position of a page to its listing, so that a damaged cursor or that of another listing is rejected.</summary>
/// <remarks>
/// A cursor is the position followed by a checksum of the position and of the fields that select the keys. The position comes first because
/// clients route a scan by the token at the start of its cursor. The checksum detects mistakes; it grants no access.
/// </remarks>
internal static class ListingCursor
{
    public const int ChecksumBytes = sizeof(ulong);

    public static BadRequest Invalid { get; } = new(
        "The cursor is invalid, or belongs to another request. Pass the cursor of the previous page unchanged, with the same order, "
        + "prefix, index and bounds.");

    /// <summary>The cursor of a position. It is empty if the position is.</summary>
    public static ReadOnlyMemory<byte> Of(IListing listing, ReadOnlyMemory<byte> position)
    {
        if (position.IsEmpty) return default;
        var cursor = new byte[position.Length + ChecksumBytes];
        position.CopyTo(cursor);
        BinaryPrimitives.WriteUInt64LittleEndian(cursor.AsSpan(position.Length), ChecksumOf(listing, position.Span));
        return cursor;
    }

    /// <summary>Returns false unless the cursor is empty or belongs to the listing.</summary>
    public static bool TryRead(IListing listing, ReadOnlyMemory<byte> cursor, out ReadOnlyMemory<byte> position)
    {
        position = cursor[..Math.Max(0, cursor.Length - ChecksumBytes)];
        if (position.IsEmpty) return cursor.IsEmpty;
        return BinaryPrimitives.ReadUInt64LittleEndian(cursor.Span[position.Length..]) == ChecksumOf(listing, position.Span);
    }

    /// <summary>Replaces the cursor of a client's request with its position. Returns null if the cursor is invalid.</summary>
    public static IListing? Open(IListing request) => request switch
    {
        Scan { UsesPositions: false } scan => TryRead(scan, scan.Cursor, out var position) ? scan with { Cursor = position } : null,
        QueryIndex query => TryRead(query, query.Cursor, out var position) ? query with { Cursor = position } : null,
        _ => request,
    };

    /// <summary>Replaces the position in the response to a client's request with a cursor.</summary>
    public static ClientReply Seal(IListing request, ClientReply reply) => (request, reply) switch
    {
        (Scan { UsesPositions: false }, ScanPage page) => page with { Cursor = Of(request, page.Cursor) },
        (QueryIndex, KeyPage page) => page with { Next = Of(request, page.Next) },
        _ => reply,
    };

    private static ulong ChecksumOf(IListing listing, ReadOnlySpan<byte> position)
    {
        // Seeding each field's hash with the previous one keeps the boundaries between the fields.
        var seed = 0L;
        foreach (var field in FieldsOf(listing)) seed = (long)XxHash3.HashToUInt64(field.Span, seed);
        return XxHash3.HashToUInt64(position, seed);
    }

    private static ReadOnlyMemory<byte>[] FieldsOf(IListing listing) => listing switch
    {
        Scan scan => ["scan"u8.ToArray(), scan.Prefix],
        ListKeys list => ["list"u8.ToArray(), list.Prefix, list.From, list.Until],
        QueryIndex query =>
            ["query"u8.ToArray(), Encoding.UTF8.GetBytes(query.Index ?? ""), query.EqualTo?.Term, query.From?.Term, query.Until?.Term],
        _ => throw new ArgumentException($"A {listing.GetType().Name} has no cursor.", nameof(listing)),
    };
}
