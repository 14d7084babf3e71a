using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads and writes the hash in a key.</summary>
internal static class StoredHash
{
    /// <summary>Decodes the key's hash. A missing key is an empty hash. Returns the error, if any.</summary>
    /// <remarks>The caller may change the hash, so the key keeps its decoded form only if the caller then stores it.</remarks>
    public static RespValue? Load(KeyState key, out HashValue hash)
    {
        if (key.DecodedHash is { } decoded)
        {
            (hash, key.DecodedHash) = (decoded, null);
            return null;
        }

        if (!key.IsHash)
        {
            hash = new HashValue();
            return key.Exists ? RedisErrors.WrongType : null;
        }

        return HashValue.TryDecode(key.Value, out hash!, out var problem) ? null : RespValue.Error(
            $"ERR the value has the content type of a hash, but {problem}. Correct it over HTTP, or delete the key.");
    }

    /// <summary>Like <see cref="Load"/>, for a caller that does not change the hash. The next command can then reuse it.</summary>
    public static RespValue? Read(KeyState key, out HashValue hash)
    {
        var error = Load(key, out hash);
        if (error is null && key.IsHash) key.DecodedHash = hash;
        return error;
    }

    /// <summary>Stores a changed hash, or deletes the key if no field is left. Returns the error, if any.</summary>
    public static RespValue? Store(KeyState key, HashValue hash)
    {
        if (hash.Count == 0) key.Delete();
        else if (hash.Encode(key.ValueBytesLimit) is { } json) key.Set(json, HashValue.ContentType, key.ExpiresAt);
        else return ValueErrors.TooLarge(key, "hash");
        if (key.IsHash) key.DecodedHash = hash;
        return null;
    }
}
