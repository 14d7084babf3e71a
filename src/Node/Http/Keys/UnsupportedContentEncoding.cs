using AkkaKv.Protocol;
using Microsoft.Net.Http.Headers;

namespace AkkaKv.Node;

/// <summary>The body is compressed, or coded in another way. The node stores values as they come and would lose the coding. Nothing was done.</summary>
/// <param name="Coding">The header <c>Content-Encoding</c>.</param>
internal sealed record UnsupportedContentEncoding(string Coding) : RequestFailure
{
    private const string None = "identity";

    /// <inheritdoc/>
    public override string Message =>
        $"The body comes with Content-Encoding: {Coding}, which the node does not keep. Send it without that header: either not compressed, or with a "
        + "Content-Type that says what the bytes are, such as application/gzip.";

    /// <summary>The failure for a request whose body is coded; null if it is not.</summary>
    public static UnsupportedContentEncoding? Of(HttpRequest request)
    {
        var codings = request.Headers.ContentEncoding;
        return codings.SelectMany(line => (line ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
            .Any(coding => !coding.Equals(None, StringComparison.OrdinalIgnoreCase))
            ? new UnsupportedContentEncoding(codings.ToString())
            : null;
    }

    /// <summary>Names the codings that the node takes (RFC 9110, 15.5.16).</summary>
    public static void Describe(HttpResponse response) => response.Headers[HeaderNames.AcceptEncoding] = None;
}
