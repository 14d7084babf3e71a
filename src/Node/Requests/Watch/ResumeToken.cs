using System.Buffers.Binary;
using System.Buffers.Text;
using System.IO.Hashing;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a watcher has received, in a form that any node can continue from.</summary>
/// <remarks>
/// <para>The text is base64url of a kind byte, the fields below, and a 4-byte checksum. The checksum also covers the cluster ID and the
/// watch's key or prefix. A token is not signed, because it grants no access.</para>
/// <code>
/// 1  KeyToken      fingerprint (8 bytes, little-endian)
/// 2  ListingToken
/// 3  PrefixToken   a marker (4), the fields of PrefixTokenCodec, and zeros up to 11 bytes plus a multiple of 6
/// </code>
/// <para>Releases up to 0.4.0 issued tokens of kind 3 with the same lengths, but without the marker. An application may have stored one,
/// so it resets the watch instead of being rejected.</para>
/// </remarks>
internal abstract record ResumeToken
{
    private const int ChecksumBytes = 4;
    private const int EarlierHeaderBytes = 11;
    private const int EarlierPositionBytes = 6;

    /// <summary>Enough for 6,000 members.</summary>
    private const int MaximumLength = 64 * 1024;

    private static ReadOnlySpan<byte> PrefixHeader => [3, 0x05, 0xED, 0xFE, 0xC4];

    /// <summary>Returns null unless the text is a token that this cluster issued for the filter.</summary>
    public static ResumeToken? Parse(string text, Guid cluster, KeyFilter filter)
    {
        if (text.Length > MaximumLength || !Base64Url.IsValid(text, out var length) || length <= ChecksumBytes) return null;
        ReadOnlySpan<byte> bytes = Base64Url.DecodeFromChars(text);
        var body = bytes[..^ChecksumBytes];
        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[^ChecksumBytes..]) != ChecksumOf(body, cluster, filter)) return null;
        return (body[0], filter.IsPrefix) switch
        {
            (1, false) when body.Length == 1 + sizeof(ulong) => new KeyToken(BinaryPrimitives.ReadUInt64LittleEndian(body[1..])),
            (3, true) when body.StartsWith(PrefixHeader) => PrefixTokenCodec.Decode(body[PrefixHeader.Length..].ToArray()),
            (2 or 3, true) => new ListingToken(),
            _ => null,
        };
    }

    public string Format(Guid cluster, KeyFilter filter)
    {
        using var body = new MemoryStream();
        using var writer = new BinaryWriter(body);
        switch (this)
        {
            case KeyToken key:
                writer.Write((byte)1);
                writer.Write(key.Fingerprint);
                break;
            case PrefixToken prefix:
                writer.Write(PrefixHeader);
                PrefixTokenCodec.Encode(prefix, writer);
                while (body.Length <= EarlierHeaderBytes || (body.Length - EarlierHeaderBytes) % EarlierPositionBytes != 0)
                    writer.Write((byte)0);
                break;
            default:
                writer.Write((byte)2);
                break;
        }

        writer.Write(ChecksumOf(body.ToArray(), cluster, filter));
        return Base64Url.EncodeToString(body.ToArray());
    }

    private static uint ChecksumOf(ReadOnlySpan<byte> body, Guid cluster, KeyFilter filter) =>
        XxHash32.HashToUInt32([.. cluster.ToByteArray(), .. body, .. filter.Key.Span]);
}

/// <summary>The watcher of one key has seen the state with this <see cref="ResolvedKey.Fingerprint"/>.</summary>
internal sealed record KeyToken(ulong Fingerprint) : ResumeToken;

/// <summary>The watcher of a prefix must be reset, for example because the listing after its last reset is incomplete.</summary>
internal sealed record ListingToken : ResumeToken;
