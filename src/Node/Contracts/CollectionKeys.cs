using System.Buffers.Text;
using System.Globalization;

namespace AkkaKv.Node;

/// <summary>The hidden strong keys of a collection that has outgrown its own key.</summary>
internal static class CollectionKeys
{
    private const int IdLength = 32;

    public static ReadOnlySpan<byte> PagePrefix => "\0akkakv/txn/page/"u8;

    public static ReadOnlySpan<byte> AnchorPrefix => "\0akkakv/txn/anchor/"u8;

    public static bool Contains(ReadOnlySpan<byte> key) => key.StartsWith(PagePrefix) || key.StartsWith(AnchorPrefix);

    public static byte[] Page(Guid id, long number) => Format(PagePrefix, id, number);

    /// <summary>The prefix of all pages of a collection.</summary>
    public static byte[] Pages(Guid id) => Format(PagePrefix, id, 0);

    /// <summary>The anchor holds the collection's key. With a page number, it marks a subtree that is waiting to be deleted.</summary>
    public static byte[] Anchor(Guid id, long discardedPage = 0) => Format(AnchorPrefix, id, discardedPage);

    /// <summary>The collection and page number in the key of a page or an anchor; null for any other key.</summary>
    public static (Guid Id, long Number)? Parse(ReadOnlySpan<byte> key)
    {
        if (!Contains(key)) return null;
        var rest = key[(key.StartsWith(PagePrefix) ? PagePrefix : AnchorPrefix).Length..];
        if (!Utf8Parser.TryParse(rest, out Guid id, out _, 'N')) return null;
        if (rest.Length == IdLength) return (id, 0);

        // The anchor of a subtree may end with another number, which only places it.
        var digits = rest[(IdLength + 1)..];
        if (key.StartsWith(AnchorPrefix) && digits.IndexOf((byte)'/') is >= 0 and var end) digits = digits[..end];
        return long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? (id, number) : null;
    }

    private static byte[] Format(ReadOnlySpan<byte> prefix, Guid id, long number)
    {
        Span<byte> text = stackalloc byte[2 * IdLength];
        id.TryFormat(text, out _, "N");
        text[IdLength] = (byte)'/';
        Utf8Formatter.TryFormat(number, text[(IdLength + 1)..], out var digits);
        return [.. prefix, .. text[..(number == 0 ? IdLength : IdLength + 1 + digits)]];
    }
}
