using System.Net.Http.Headers;
using System.Text;

namespace AkkaKv.Protocol;

/// <summary>An HTTP address from <see cref="AkkaKvOptions.Endpoints"/>: a node, or a proxy or load balancer in front of nodes.</summary>
internal sealed class HttpEndpoint
{
    /// <summary>Carries the login when <c>Authorization</c> carries the credentials for a proxy.</summary>
    public const string LoginHeader = "X-AkkaKv-Authorization";

    private volatile Uri _batchUri;

    private HttpEndpoint(Uri uri)
    {
        Address = uri.GetComponents(UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped).TrimEnd('/');
        DiscoveryUri = new Uri($"{Address}/lanes");
        _batchUri = new Uri(Address + BatchFormat.Path);
        if (uri.UserInfo.Length == 0) return;
        var pair = Uri.UnescapeDataString(uri.UserInfo) + (uri.UserInfo.Contains(':', StringComparison.Ordinal) ? "" : ":");
        ProxyCredentials = new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(pair)));
    }

    /// <summary>The URL without credentials, safe for logs and exceptions.</summary>
    public string Address { get; }

    public Uri DiscoveryUri { get; }

    /// <summary>Follows a redirect of <see cref="DiscoveryUri"/>, because a redirected POST would lose its body.</summary>
    public Uri BatchUri { get => _batchUri; set => _batchUri = value; }

    private AuthenticationHeaderValue? ProxyCredentials { get; }

    /// <summary>Parses addresses; each string may be a comma-separated list.</summary>
    /// <exception cref="ArgumentException">There is no address, or one is invalid.</exception>
    public static IReadOnlyList<HttpEndpoint> Parse(IEnumerable<string> endpoints)
    {
        var parsed = endpoints
            .SelectMany(list => list.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                .Select(text => TryParse(text) ?? throw new ArgumentException(DescribeInvalid(text, list), nameof(endpoints))))
            .DistinctBy(endpoint => endpoint.Address).ToList();
        return parsed.Count > 0
            ? parsed
            : throw new ArgumentException("Specify the HTTP address of a node, such as http://127.0.0.1:8080.", nameof(endpoints));
    }

    /// <summary>Creates a request. Credentials go only to the configured host, never to the target of a redirect.</summary>
    public HttpRequestMessage CreateRequest(HttpMethod method, Uri uri, ClientCredentials? login = null)
    {
        var request = new HttpRequestMessage(method, uri);
        if (!DiscoveryUri.IsBaseOf(uri)) return request;
        request.Headers.Authorization = ProxyCredentials;
        if (login is not null) request.Headers.Add(ProxyCredentials is null ? "Authorization" : LoginHeader, $"Basic {login.Basic}");
        // Proxies forward Authorization, which a node would take for a failed login.
        else if (ProxyCredentials is not null) request.Headers.Add(LoginHeader, "None");
        return request;
    }

    private static HttpEndpoint? TryParse(string text)
    {
        var hasScheme = text.Contains("://", StringComparison.Ordinal);
        if (!Uri.TryCreate(hasScheme ? text : $"http://{text}", UriKind.Absolute, out var uri)) return null;
        // An unescaped delimiter in a password turns parts of the password into a host name, port or path.
        var isMisparsed = (uri.PathAndQuery + uri.Fragment).Contains('@', StringComparison.Ordinal)
            || (!hasScheme && uri.UserInfo.Length > 0 && !uri.UserInfo.Contains(':', StringComparison.Ordinal));
        return uri.Scheme is "http" or "https" && !isMisparsed ? new HttpEndpoint(uri) : null;
    }

    private static string DescribeInvalid(string text, string list) => list.AsSpan().ContainsAny('@', '=')
        ? "An endpoint is not a valid HTTP address (not shown, because it may contain a password). "
            + "Use the form http://USER:PASSWORD@HOST:PORT, and percent-encode special characters in the password."
        : $"'{text}' is not a valid HTTP address. Use the form http://127.0.0.1:8080.";
}
