using System.Buffers.Binary;
using System.Buffers.Text;
using System.Collections.Immutable;
using System.IO.Hashing;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a watcher has received, in a form that any node can continue from.</summary>
/// <remarks>
/// <para>The text is base64url of a kind byte, the fields below as little-endian integers, and a 4-byte checksum. The checksum also covers
/// the cluster ID and the watch's key or prefix. A token is not signed, because it grants no access.</para>
/// <code>
/// 1  KeyToken      fingerprint (8 bytes)
/// 2  ListingToken
/// 3  PrefixToken   configuration (4), next expiry (6), one position for each member (6 each)
/// </code>
/// </remarks>
internal abstract record ResumeToken
{
    /// <summary>The largest position or time that a token can hold.</summary>
    public const long MaximumNumber = (1L << (8 * NumberBytes)) - 1;

    private const int NumberBytes = 6;
    private const int ChecksumBytes = 4;
    private const int PrefixHeaderBytes = 1 + sizeof(uint) + NumberBytes;

    /// <summary>Enough for 8,000 members.</summary>
    private const int MaximumLength = 64 * 1024;

    /// <summary>Returns null unless the text is a token that this cluster issued for the filter.</summary>
    public static ResumeToken? Parse(string text, Guid cluster, KeyFilter filter)
    {
        if (text.Length > MaximumLength || !Base64Url.IsValid(text, out var length) || length <= ChecksumBytes) return null;
        ReadOnlySpan<byte> bytes = Base64Url.DecodeFromChars(text);
        var body = bytes[..^ChecksumBytes];
        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[^ChecksumBytes..]) != ChecksumOf(body, cluster, filter)) return null;
        switch (body[0], filter.IsPrefix)
        {
            case (1, false) when body.Length == 1 + sizeof(ulong):
                return new KeyToken(BinaryPrimitives.ReadUInt64LittleEndian(body[1..]));
            case (2, true) when body.Length == 1:
                return new ListingToken();
            case (3, true) when body.Length > PrefixHeaderBytes && (body.Length - PrefixHeaderBytes) % NumberBytes == 0:
                var positions = ImmutableArray.CreateBuilder<long>();
                for (var at = PrefixHeaderBytes; at < body.Length; at += NumberBytes) positions.Add(ReadNumber(body[at..]));
                return new PrefixToken(
                    BinaryPrimitives.ReadUInt32LittleEndian(body[1..]), ReadNumber(body[(1 + sizeof(uint))..]), positions.ToImmutable());
            default:
                return null;
        }
    }

    public string Format(Guid cluster, KeyFilter filter)
    {
        var bytes = new List<byte>();
        switch (this)
        {
            case KeyToken key:
                bytes.Add(1);
                Write(bytes, key.Fingerprint, sizeof(ulong));
                break;
            case PrefixToken prefix:
                bytes.Add(3);
                Write(bytes, prefix.Configuration, sizeof(uint));
                Write(bytes, (ulong)Math.Clamp(prefix.NextExpiry, 0, MaximumNumber), NumberBytes);
                foreach (var position in prefix.Positions) Write(bytes, (ulong)position, NumberBytes);
                break;
            default:
                bytes.Add(2);
                break;
        }

        Write(bytes, ChecksumOf([.. bytes], cluster, filter), ChecksumBytes);
        return Base64Url.EncodeToString([.. bytes]);
    }

    private static uint ChecksumOf(ReadOnlySpan<byte> body, Guid cluster, KeyFilter filter) =>
        XxHash32.HashToUInt32([.. cluster.ToByteArray(), .. body, .. filter.Key.Span]);

    private static long ReadNumber(ReadOnlySpan<byte> bytes) =>
        BinaryPrimitives.ReadUInt32LittleEndian(bytes) | (long)BinaryPrimitives.ReadUInt16LittleEndian(bytes[sizeof(uint)..]) << 32;

    private static void Write(List<byte> bytes, ulong value, int length)
    {
        for (var i = 0; i < length; i++) bytes.Add((byte)(value >> (8 * i)));
    }
}

/// <summary>The watcher of one key has seen the state with this <see cref="ResolvedKey.Fingerprint"/>.</summary>
internal sealed record KeyToken(ulong Fingerprint) : ResumeToken;

/// <summary>The watcher of a prefix has an incomplete listing, so it must be reset.</summary>
internal sealed record ListingToken : ResumeToken;

/// <summary>The watcher of a prefix has seen the changes up to a position in each member's log.</summary>
/// <param name="Configuration">The <see cref="ChangeFeeds.Configuration"/> to which the positions refer.</param>
/// <param name="NextExpiry">No value that the watcher holds expires before this Unix time, in milliseconds.</param>
/// <param name="Positions">The positions, in the ring's order of members; 0 for a member whose changes are unknown.</param>
internal sealed record PrefixToken(uint Configuration, long NextExpiry, ImmutableArray<long> Positions) : ResumeToken;
