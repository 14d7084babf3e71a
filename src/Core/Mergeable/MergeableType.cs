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

    public static bool IsContentType(ReadOnlySpan<byte> utf8) =>
        Ascii.Equals(utf8, MergeableContentTypes.Counter) || Ascii.Equals(utf8, MergeableContentTypes.Set)
        || Ascii.Equals(utf8, MergeableContentTypes.Map);

    /// <summary>True for an encoded <see cref="MergeableState"/>, which clients must neither see nor store.</summary>
    public static bool IsState(ReadOnlySpan<byte> value, string contentType) =>
        value is [StateCodec.Marker, ..] && Of(contentType) is not null;

    /// <inheritdoc cref="IsState(ReadOnlySpan{byte}, string)"/>
    public static bool IsState(scoped in PlainRecord record) =>
        record.Value is [StateCodec.Marker, ..] && IsContentType(record.ContentType);
}
