using System.Buffers;

namespace AkkaKv.Protocol;

/// <summary>Limits for content types, which must fit into an HTTP header.</summary>
internal static class ContentTypeLimits
{
    /// <summary>The maximum length of a content type, in characters.</summary>
    public const int MaximumLength = 256;

    private static readonly SearchValues<char> Allowed = SearchValues.Create([.. Enumerable.Range(' ', '~' - ' ' + 1).Select(letter =>
        (char)letter), '\t']);

    /// <summary>True if the text is valid in an HTTP header: ASCII with no control characters other than tabs.</summary>
    public static bool IsCarriedByHttp(string contentType) => !contentType.AsSpan().ContainsAnyExcept(Allowed);
}
