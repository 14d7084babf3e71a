using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A key as a command sees it. Commands change this copy, and the caller then commits it. Not thread-safe.</summary>
/// <param name="now">Unix time in milliseconds. It stays the same throughout a transaction or script.</param>
/// <param name="valueBytesLimit">The maximum size of a value.</param>
internal sealed class KeyState(long now, int valueBytesLimit)
{
    /// <summary>Creates the state of a key that has a value.</summary>
    public KeyState(long now, int valueBytesLimit, ReadOnlyMemory<byte> value, string contentType, long? expiresAt)
        : this(now, valueBytesLimit) => (Exists, Value, ContentType, ExpiresAt) = (true, value, contentType, expiresAt);

    /// <summary>Unix time in milliseconds.</summary>
    public long Now => now;

    public int ValueBytesLimit => valueBytesLimit;

    public bool Exists { get; private set; }

    /// <summary>The stored bytes. They are shared, so a command must replace them instead of changing them in place.</summary>
    public ReadOnlyMemory<byte> Value { get; private set; }

    public string ContentType { get; private set; } = "";

    /// <summary>True if the key holds a hash. Any other value is a string.</summary>
    public bool IsHash => HashValue.IsHash(ContentType);

    /// <summary>The decoded form of <see cref="Value"/>, if an earlier command has left it for the next one.</summary>
    public HashValue? DecodedHash { get; set; }

    /// <summary>Unix time in milliseconds; null if the value does not expire.</summary>
    public long? ExpiresAt { get; private set; }

    /// <summary>True if a command has written the key, even with the value that it already had.</summary>
    public bool IsChanged { get; private set; }

    /// <summary>Replaces the value. An expiry time that has passed deletes the key.</summary>
    public void Set(ReadOnlyMemory<byte> value, string contentType, long? expiresAt)
    {
        DecodedHash = null;
        if (expiresAt <= now) Delete();
        else (Exists, Value, ContentType, ExpiresAt, IsChanged) = (true, value, contentType, expiresAt, true);
    }

    public void Delete()
    {
        DecodedHash = null;
        if (Exists) (Exists, Value, ContentType, ExpiresAt, IsChanged) = (false, default, "", null, true);
    }
}
