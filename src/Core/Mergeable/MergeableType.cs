using System.Text;

namespace AkkaKv.Protocol;

/// <summary>The values that the cluster merges.</summary>
internal enum MergeableType
{
    Counter,
    Set,
    Map,
}

internal static class MergeableTypes
{
    public static string ContentType(this MergeableType type) => type switch
    {
        MergeableType.Counter => MergeableContentTypes.Counter,
        MergeableType.Set => MergeableContentTypes.Set,
        _ => MergeableContentTypes.Map,
    };

    public static MergeableType? Of(string contentType) => contentType switch
    {
        MergeableContentTypes.Counter => MergeableType.Counter,
        MergeableContentTypes.Set => MergeableType.Set,
        MergeableContentTypes.Map => MergeableType.Map,
        _ => null,
    };

    /// <summary>The failure of a request that needs this type.</summary>
    /// <param name="type">The type.</param>
    /// <param name="contentTypes">Those of the values that the key holds.</param>
    public static UnfitValue MismatchWith(this MergeableType type, IReadOnlyList<string> contentTypes) => new(UnfitValueReason.WrongType)
    {
        Detail = contentTypes switch
        {
            [var only] when Of(only) is { } other && other != type =>
                $"The key holds a {NameOf(other)}, not a {NameOf(type)}. Use the operations of a {NameOf(other)}, or another key.",
            [_] when type == MergeableType.Counter =>
                "The key holds a value that is not a 64-bit integer, so it is not a counter. Store an integer, or use another key.",
            [var only] => $"The key holds a plain value{(only.Length > 0 ? $" of type {only}" : "")}, not a {NameOf(type)}. "
                + $"To convert it, put its JSON with the content type {type.ContentType()}.",
            _ => $"The key has concurrent values that are not one {NameOf(type)}. Read them, and put the merged value with the content "
                + $"type {type.ContentType()}.",
        },
    };

    public static bool IsContentType(ReadOnlySpan<byte> utf8) =>
        Ascii.Equals(utf8, MergeableContentTypes.Counter) || Ascii.Equals(utf8, MergeableContentTypes.Set)
        || Ascii.Equals(utf8, MergeableContentTypes.Map);

    /// <summary>True for an encoded <see cref="MergeableState"/>, which clients must neither see nor store.</summary>
    public static bool IsState(ReadOnlySpan<byte> value, string contentType) =>
        value is [StateCodec.Marker, ..] && Of(contentType) is not null;

    /// <inheritdoc cref="IsState(ReadOnlySpan{byte}, string)"/>
    public static bool IsState(scoped in PlainRecord record) =>
        record.Value is [StateCodec.Marker, ..] && IsContentType(record.ContentType);

    private static string NameOf(MergeableType type) => type switch
    {
        MergeableType.Counter => "counter",
        MergeableType.Set => "set",
        _ => "map",
    };
}
