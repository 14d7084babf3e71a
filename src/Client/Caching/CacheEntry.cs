using System.Buffers.Binary;

namespace AkkaKv.Protocol;

/// <summary>A stored value of <see cref="ClusterCache"/> with its times, all in milliseconds since 1970 (UTC).</summary>
/// <remarks>
/// Layout, little-endian: version (1 byte, 1), <see cref="SetAt"/> (8), <see cref="Until"/> (8), <see cref="Latest"/> (8),
/// <see cref="Window"/> (8), then the value. <see cref="Never"/> means no expiration, and a window of 0 means no sliding expiration.
/// </remarks>
/// <param name="SetAt">When the value was set; a refresh does not change it. Negative if <see cref="IsProvisional"/>.</param>
/// <param name="Until">When the entry expires, unless it is refreshed.</param>
/// <param name="Latest">The absolute expiration, beyond which a refresh cannot extend the entry.</param>
/// <param name="Window">The sliding expiration.</param>
/// <param name="Value">The value.</param>
internal readonly record struct CacheEntry(long SetAt, long Until, long Latest, long Window, ReadOnlyMemory<byte> Value)
{
    /// <summary>The time of an entry that does not expire.</summary>
    public const long Never = long.MaxValue;

    private const byte FormatVersion = 1;
    private const int HeaderBytes = 1 + 4 * sizeof(long);

    /// <summary>True if the entry was set after an unconfirmed miss, and so yields to any concurrent entry that was not.</summary>
    public bool IsProvisional => SetAt < 0;

    /// <summary>Creates a newly written entry.</summary>
    /// <param name="now">The current time.</param>
    /// <param name="latest">The absolute expiration, or <see cref="Never"/>.</param>
    /// <param name="window">The sliding expiration, or 0.</param>
    /// <param name="value">The value.</param>
    public static CacheEntry Set(long now, long latest, long window, ReadOnlyMemory<byte> value) =>
        new CacheEntry(now, latest, latest, window, value).Touched(now);

    /// <summary>
    /// Returns the entry refreshed by a read. It expires an eighth of the window later than requested, so reads within that time need not
    /// rewrite it (<see cref="NeedsTouch"/>) and it still never expires early.
    /// </summary>
    public CacheEntry Touched(long now) =>
        Window == 0
            ? this
            : this with { Until = Window >= Never - now - Window / 8 ? Latest : Math.Min(Latest, now + Window + Window / 8) };

    /// <summary>Dates the entry before all confirmed ones, but keeps its order among the provisional ones.</summary>
    public CacheEntry AsProvisional() => this with { SetAt = long.MinValue + SetAt };

    /// <summary>True while the entry has not expired.</summary>
    public bool IsThere(long now) => now < Until;

    /// <summary>True if the entry would expire less than one window from now, and a refresh can extend it.</summary>
    public bool NeedsTouch(long now) => Window != 0 && Until < Latest && Until - now < Window;

    /// <summary>Encodes the entry.</summary>
    public byte[] Encode()
    {
        var bytes = new byte[HeaderBytes + Value.Length];
        bytes[0] = FormatVersion;
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(1), SetAt);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(9), Until);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(17), Latest);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(25), Window);
        Value.Span.CopyTo(bytes.AsSpan(HeaderBytes));
        return bytes;
    }

    /// <summary>Decodes an entry; null if the bytes are not one, for example because something else has written the key.</summary>
    public static CacheEntry? Decode(ReadOnlyMemory<byte> bytes)
    {
        if (bytes.Length < HeaderBytes || bytes.Span[0] != FormatVersion) return null;
        var header = bytes.Span;
        return new CacheEntry(
            BinaryPrimitives.ReadInt64LittleEndian(header[1..]),
            BinaryPrimitives.ReadInt64LittleEndian(header[9..]),
            BinaryPrimitives.ReadInt64LittleEndian(header[17..]),
            BinaryPrimitives.ReadInt64LittleEndian(header[25..]),
            bytes[HeaderBytes..]);
    }
}
