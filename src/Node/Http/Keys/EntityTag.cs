namespace AkkaKv.Node;

/// <summary>
/// Formats and parses a key's ETags. The JSON and raw representations have different tags, because caches assume that equal tags mean equal
/// bytes (RFC 9110, 8.8.1). A conditional write accepts either tag.
/// </summary>
internal static class EntityTag
{
    private const string OfRawBytes = "-raw";

    /// <summary>Formats the <c>ETag</c> header.</summary>
    /// <param name="etag">The tag of the key's versions, from <see cref="Protocol.Found.ETag"/>.</param>
    /// <param name="isRaw">True for the raw bytes, false for JSON.</param>
    public static string HeaderOf(string etag, bool isRaw = false) => isRaw ? $"\"{etag}{OfRawBytes}\"" : $"\"{etag}\"";

    /// <summary>Extracts the tag of the key's versions from an unquoted ETag of either representation.</summary>
    public static string VersionsOf(string tag) => tag.EndsWith(OfRawBytes, StringComparison.Ordinal) ? tag[..^OfRawBytes.Length] : tag;
}
