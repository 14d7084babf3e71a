namespace AkkaKv.Node;

/// <summary>Opens and saves the collection in a key.</summary>
internal static class KeyCollections
{
    /// <summary>A missing key is an empty collection.</summary>
    public static StoredCollection Open(this KeyState key, CollectionType type) => !key.Exists ? key.Create(type)
        : key.HeadType == type ? key.Open(type, CollectionHead.Decode(key.Value))
        : throw new CommandException(RedisErrors.WrongType);

    /// <summary>An empty collection that can replace the key's value.</summary>
    public static StoredCollection Create(this KeyState key, CollectionType type) => key.Open(type, CollectionHead.Empty);

    /// <summary>Saves a collection if it has changed, and passes on the command's reply.</summary>
    public static RespValue Save(this KeyState key, StoredCollection collection, RespValue reply = default)
    {
        if (collection.IsChanged) key.Replace(collection, key.ExpiresAt);
        return reply;
    }

    /// <summary>Stores a collection, or deletes the key if it is empty. Returns its size as a reply.</summary>
    public static RespValue Replace(this KeyState key, StoredCollection collection, long? expiresAt = null)
    {
        if (collection.Save(key.StoredKey, key.Pages.Write) is { } head) key.Set(head.Bytes, head.ContentType, expiresAt);
        else key.Delete();
        return RespValue.Integer(collection.Count);
    }

    /// <summary>Gives a key the value of another. A collection's pages are handed over if the source is deleted, or else copied.</summary>
    public static void Take(this KeyState key, KeyState source, bool isMove)
    {
        var id = CollectionHead.IdOf(source.Value, source.ContentType);
        if (id == Guid.Empty || isMove)
        {
            if (id != Guid.Empty) key.Pages.Write(CollectionKeys.Anchor(id), new(key.StoredKey));
            key.Set(source.Value, source.ContentType, source.ExpiresAt);
            return;
        }

        var original = source.Open(source.HeadType!.Value);
        var empty = CollectionHead.Empty with { IsBuffered = original.Tree.IsBuffered };
        var copy = key.Open(original.Type, empty);
        if (original.Tree.Root.Measure().Bytes > TransactionSize.Largest.PageBytes)
        {
            throw new CollectionException(
                $"The collection has more than {TransactionSize.Largest.PageBytes >> 20} MiB. Nothing was changed. Copy it in parts.")
            {
                Excess = CollectionExcess.Range,
            };
        }

        copy.Tree.Insert(0, original.Tree.Walk(0, original.Tree.Count));
        copy.Metadata = original.Metadata;
        key.Replace(copy, source.ExpiresAt);
    }

    private static StoredCollection Open(this KeyState key, CollectionType type, CollectionHead head) =>
        new(type, head, key.Pages, key.StoredKey.Span) { ElementBytesLimit = key.ValueBytesLimit };
}
