namespace AkkaKv.Node;

/// <summary>
/// The ETags of a key. Its value can be read as JSON or as raw bytes, and each form has a tag of its own, because a cache takes equal tags for equal
/// bytes (RFC 9110, 8.8.1). A write may name either.
/// </summary>
internal static class EntityTag
{
    private const string OfRawBytes = "-raw";

    /// <summary>The header <c>ETag</c>.</summary>
    /// <param name="etag">The tag of the key's versions, as <see cref="Protocol.Found.ETag"/> has it.</param>
    /// <param name="isRaw">True for the raw bytes, false for JSON.</param>
    public static string HeaderOf(string etag, bool isRaw = false) => isRaw ? $"\"{etag}{OfRawBytes}\"" : $"\"{etag}\"";

    /// <summary>The tag of the key's versions, from a tag of either form without its quotes.</summary>
    public static string VersionsOf(string tag) => tag.EndsWith(OfRawBytes, StringComparison.Ordinal) ? tag[..^OfRawBytes.Length] : tag;
}
