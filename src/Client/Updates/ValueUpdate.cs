using System.Runtime.CompilerServices;

namespace AkkaKv.Protocol;

/// <summary>Encodes the result of an update function. The key keeps its content type, and whatever else the function cannot see.</summary>
internal static class ValueUpdate
{
    /// <summary>Encodes the result of a function whose argument came from one value, or from none.</summary>
    public static (ReadOnlyMemory<byte> Bytes, string ContentType) Encode<T>(
        AkkaKvSerializer serializer, Put? stored, ObjectOrigins origins, T value)
    {
        if (stored is null) return ValueCodec.Encode(serializer, value);
        return WriteInto([VersionOf(stored)], serializer, origins, value, onConflict: _ => { });
    }

    /// <summary>Encodes the result of a function whose argument was <paramref name="merged"/> from siblings.</summary>
    /// <exception cref="AkkaKvSiblingsException">They differ in a member that the type lacks, and the merge chose none of them.</exception>
    public static (ReadOnlyMemory<byte> Bytes, string ContentType) Encode<T>(
        AkkaKvSerializer serializer, DecodedSiblings<T> siblings, T? merged, ObjectOrigins origins, T value)
    {
        var chosen = Array.FindLastIndex(siblings.Values, one => RuntimeHelpers.Equals(one, merged));
        var stored = Enumerable.Range(0, siblings.Versions.Length).OrderByDescending(index => (index == chosen, index))
            .Select(index => siblings.Versions[index]).ToList();
        return WriteInto(stored, serializer, stored.Count == 1 ? origins : ObjectOrigins.None, value, member =>
        {
            if (chosen >= 0) return;
            throw siblings.Conflict(
                $"which differ in the member '{member}' that {typeof(T)} lacks. Nothing was changed. Update the key with a type that "
                + "has this member, such as JsonObject.");
        });
    }

    /// <summary>The value that a put stores.</summary>
    public static VersionedValue VersionOf(Put put) => new(put.Value, put.ContentType, IsDeleted: false, Version: "");

    /// <summary>The stored values are in order of precedence.</summary>
    private static (ReadOnlyMemory<byte> Bytes, string ContentType) WriteInto<T>(
        List<VersionedValue> stored, AkkaKvSerializer serializer, ObjectOrigins origins, T value, Action<string> onConflict)
    {
        var first = stored[0];
        var isHash = HashValue.IsHash(first.ContentType);
        if (isHash || MergeableTypes.Of(first.ContentType) is not null) serializer = ValueCodec.JsonOf(serializer);
        var (bytes, contentType) = ValueCodec.Encode(serializer, value);

        // Strings and bytes have no content type of their own. With that of JSON, a buffer would be read as base64.
        if (contentType.Length == 0) return (bytes, ValueCodec.IsBuffer<T>() && !isHash ? "" : first.ContentType);
        if (!IsJson(contentType)) return (bytes, contentType);

        var json = ValueCodec.JsonOf(serializer);
        var documents = stored.Select(one => HashValue.IsHash(one.ContentType) ? json.HashToJson<T>(one.Value) : one.Value).ToList();
        var document = new DocumentUpdate<T>(serializer, value, origins).Apply(documents, bytes, onConflict);
        if (isHash) return (json.JsonToHash<T>(document, first.Value), first.ContentType);
        return (document, IsJson(first.ContentType) ? first.ContentType : contentType);
    }

    private static bool IsJson(string contentType) => contentType.Contains("json", StringComparison.OrdinalIgnoreCase);
}
