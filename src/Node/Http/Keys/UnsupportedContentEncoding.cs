using AkkaKv.Protocol;
using Microsoft.Net.Http.Headers;

namespace AkkaKv.Node;

/// <summary>
/// The body has a content encoding, such as gzip. The node stores values verbatim and would lose the encoding. Nothing was executed.
/// </summary>
/// <param name="Coding">The <c>Content-Encoding</c> header.</param>
internal sealed record UnsupportedContentEncoding(string Coding) : RequestFailure
{
    private const string None = "identity";

    /// <inheritdoc/>
    public override string Message =>
        $"Content-Encoding: {Coding} is not supported. Remove the header, and either send the body uncompressed or describe it with a "
        + "Content-Type such as application/gzip.";

    /// <summary>Returns the failure if the request body is encoded; otherwise null.</summary>
    public static UnsupportedContentEncoding? Of(HttpRequest request)
    {
        var codings = request.Headers.ContentEncoding;
        if (codings.Count == 0) return null;
        return codings.SelectMany(line => (line ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
            .Any(coding => !coding.Equals(None, StringComparison.OrdinalIgnoreCase))
            ? new UnsupportedContentEncoding(codings.ToString())
            : null;
    }

    /// <summary>Advertises the encodings that the node accepts (RFC 9110, 15.5.16).</summary>
    public static void Describe(HttpResponse response) => response.Headers[HeaderNames.AcceptEncoding] = None;
}
