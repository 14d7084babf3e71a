using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads and writes the hash in a key. It is JSON until it becomes large, and then a <see cref="PagedHash"/>.</summary>
internal static class StoredHash
{
    /// <summary>Up to this many pages' worth, rewriting the JSON costs less than a transaction.</summary>
    private const int JsonPages = 4;

    /// <summary>A hash with fewer fields than a page has units of this size gains little from a tree, however large they are.</summary>
    private const int FieldUnitBytes = 64;

    /// <summary>Opens the key's hash. A missing key is an empty hash. Returns the error, if any.</summary>
    /// <remarks>The caller may change the hash, so the key keeps its decoded form only if the caller then stores it.</remarks>
    public static RespValue? Load(KeyState key, out IHash hash)
    {
        (var json, key.DecodedHash, var problem) = (key.DecodedHash, null, default(string));
        if (json is null && key.IsJsonHash) _ = HashValue.TryDecode(key.Value, out json, out problem);
        hash = key.HeadType == CollectionType.Hash ? new PagedHash(key.Open(CollectionType.Hash)) : json ?? new HashValue();
        if (problem is null) return key.Exists && json is null && hash is not PagedHash ? RedisErrors.WrongType : null;
        return RespValue.Error($"ERR the value has the content type of a hash, but {problem}. Correct it over HTTP, or delete the key.");
    }

    /// <summary>Like <see cref="Load"/>, for a caller that does not change the hash. The next command can then reuse it.</summary>
    public static RespValue? Read(KeyState key, out IHash hash)
    {
        var error = Load(key, out hash);
        if (error is null && key.IsJsonHash) key.DecodedHash = (HashValue)hash;
        return error;
    }

    /// <summary>Requests the pages of the fields that a command is going to use.</summary>
    public static void Prefetch(IHash hash, CommandArguments arguments, int first, int step = 1) =>
        (hash as PagedHash)?.Members.Prefetch(arguments.From(first, step));

    /// <summary>Stores a changed hash, or deletes the key if no field is left. Returns the error, if any.</summary>
    public static RespValue? Store(KeyState key, IHash hash)
    {
        if (hash is PagedHash paged) key.Save(paged.Members.Collection);
        else if (hash.Count == 0) key.Delete();
        else return StoreJson(key, (HashValue)hash);
        return null;
    }

    private static RespValue? StoreJson(KeyState key, HashValue hash)
    {
        var (json, pages) = (hash.Encode(key.ValueBytesLimit), key.PageSource);
        if (pages is not null && (json is null || IsLarge(json.Length, hash.Count, pages.Policy.PageBytes)))
        {
            var paged = new PagedHash(key.Create(CollectionType.Hash));
            paged.Fill(hash.Fields);
            return Store(key, paged);
        }

        if (json is null) return ValueErrors.TooLarge(key, "hash");
        key.Set(json, HashValue.ContentType, key.ExpiresAt);
        if (key.Exists) key.DecodedHash = hash;
        return null;
    }

    private static bool IsLarge(int bytes, int fields, int pageBytes) =>
        bytes > JsonPages * pageBytes && fields > pageBytes / FieldUnitBytes;
}
