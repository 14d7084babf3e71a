using System.Buffers;

namespace AkkaKv.Protocol;

/// <summary>Limits for content types, which must fit into an HTTP header.</summary>
public static class ContentTypeLimits
{
    /// <summary>Most characters of a content type.</summary>
    public const int MaximumLength = 256;

    private static readonly SearchValues<char> Allowed = SearchValues.Create([.. Enumerable.Range(' ', '~' - ' ' + 1).Select(letter => (char)letter), '\t']);

    /// <summary>True if all characters may stand in an HTTP header: ASCII without control characters, except tabs.</summary>
    public static bool IsCarriedByHttp(string contentType) => !contentType.AsSpan().ContainsAnyExcept(Allowed);
}
