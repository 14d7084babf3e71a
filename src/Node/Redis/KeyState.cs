using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A key as a command sees it. Commands change this copy, and the caller then commits it. Not thread-safe.</summary>
/// <param name="now">Unix time in milliseconds. It stays the same throughout a transaction or script.</param>
/// <param name="valueBytesLimit">The maximum size of a value.</param>
internal sealed class KeyState(long now, int valueBytesLimit)
{
    private KeyPages? _pages;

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

    /// <summary>True if the value is a hash in JSON.</summary>
    public bool IsJsonHash => HashValue.IsHash(ContentType);

    /// <summary>The type of the collection whose <see cref="CollectionHead"/> the value is; null for any other value.</summary>
    public CollectionType? HeadType => CollectionTypes.Of(ContentType, CollectionForm.Head);

    /// <summary>False for a string and for a missing key.</summary>
    public bool IsCollection => IsJsonHash || HeadType is not null;

    public bool HasPages => CollectionHead.IdOf(Value, ContentType) != Guid.Empty;

    public ReadOnlyMemory<byte> StoredKey { get; set; }

    /// <summary>The stored pages; null for a key that is not stored.</summary>
    public IPageSource? PageSource { get; set; }

    public KeyPages Pages => _pages ??= new KeyPages(PageSource);

    /// <summary>The pages and anchors that must be committed with the value; null for none.</summary>
    public Dictionary<ReadOnlyMemory<byte>, StoredValue?>? PageWrites => _pages?.Writes is { Count: > 0 } writes ? writes : null;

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

    /// <summary>A state whose changes do not affect this one.</summary>
    public KeyState Copy() =>
        new(now, valueBytesLimit, Value, ContentType, ExpiresAt) { Exists = Exists, StoredKey = StoredKey, PageSource = Pages };

    /// <summary>Applies the changes of a <see cref="Copy"/>.</summary>
    public void CopyTo(KeyState original)
    {
        foreach (var (key, value) in Pages.Writes) original.Pages.Write(key, value);
        if (Exists) original.Set(Value, ContentType, ExpiresAt);
        else original.Delete();
    }

    public void Delete()
    {
        DecodedHash = null;
        if (Exists) (Exists, Value, ContentType, ExpiresAt, IsChanged) = (false, default, "", null, true);
    }
}
