using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using AkkaKv.Protocol;
using Microsoft.AspNetCore.Connections.Features;

namespace AkkaKv.Node;

/// <summary>Identifies the caller of an HTTP request by a token, Basic authentication (RFC 7617) or a client certificate.</summary>
/// <remarks>
/// A valid token takes precedence, so that it still works behind a proxy whose own Basic credentials reach the node. A connection remembers
/// its last successful login, which spares later requests the authenticator and its rate limit. A certificate counts only
/// for requests without a token or a password.
/// </remarks>
internal static class HttpLogin
{
    /// <summary>Carries the login when a proxy needs <c>Authorization</c> for its own authentication.</summary>
    private const string LoginHeader = "X-AkkaKv-Authorization";

    /// <summary>Carries the token in the same case.</summary>
    private const string TokenHeader = "X-AkkaKv-Token";

    private const string Basic = "Basic ";
    private const string Bearer = "Bearer ";

    /// <summary>More than the longest user name and password need.</summary>
    private const int CredentialBytes = 1024;

    /// <summary>The caller that <see cref="AccessGate"/> has identified; anonymous if it has not identified one.</summary>
    public static Caller CallerOf(HttpContext http) => http.Features.Get<Caller>() ?? Caller.Anonymous;

    /// <summary>Never blocks, because it may run on an HTTP loop.</summary>
    public static ValueTask<Login> LogInAsync(HttpContext http, NodeParts node)
    {
        var headers = http.Request.Headers;
        var access = node.Context.Access;
        if (TokenHolderOf(headers, node) is { } holder) return new(Login.Of(holder));
        var header = (headers.TryGetValue(LoginHeader, out var own) ? own : headers.Authorization).ToString();
        if (access.Mode == AccessMode.Off) return new(Login.Of(Caller.Anonymous));
        if (!header.StartsWith(Basic, StringComparison.OrdinalIgnoreCase)) return new(LogInWithCertificate(http, access));

        var state = http.Features.Get<IPersistentStateFeature>()?.State;
        var last = state is not null && state.TryGetValue(typeof(Remembered), out var entry) ? (Remembered?)entry : null;
        return last?.CallerOf(header) is { } caller ? new(Login.Of(caller)) : VerifyAsync(http, access, header, state);
    }

    /// <summary>Adds the header that a 401 response needs.</summary>
    public static void Challenge(HttpContext http)
    {
        var isOff = http.RequestServices.GetRequiredService<NodeParts>().Context.Access.Mode == AccessMode.Off;
        // A browser would respond to a Basic challenge with a dialog, and then attach the password to requests from any site.
        var headers = http.Request.Headers;
        var isBrowser = headers.XRequestedWith.Count > 0 || headers.ContainsKey("Sec-Fetch-Mode")
            || headers.Accept.ToString().Contains("text/html", StringComparison.OrdinalIgnoreCase);
        http.Response.Headers.WWWAuthenticate = isOff || isBrowser ? Bearer.Trim() : "Basic realm=\"AkkaKv\", charset=\"UTF-8\"";
    }

    private static Login LogInWithCertificate(HttpContext http, AccessControl access)
    {
        if (http.Features.Get<ClientCertificate>() is not { } certificate) return Login.Of(Caller.Anonymous);
        var state = http.Features.Get<IPersistentStateFeature>()?.State;
        if (state is not null && state.TryGetValue(typeof(ClientCertificate), out var last) && last is Caller { IsRevoked: false } caller)
            return Login.Of(caller);
        var login = access.LogIn(certificate, ReverseProxy.ClientOf(http));
        if (state is not null && login.Caller.Kind == CallerKind.User) state[typeof(ClientCertificate)] = login.Caller;
        return login;
    }

    private static async ValueTask<Login> VerifyAsync(
        HttpContext http, AccessControl access, string header, IDictionary<object, object?>? state)
    {
        var (name, password) = Parse(header);
        var login = await access.LogInAsync(name, password, ReverseProxy.ClientOf(http)).ConfigureAwait(false);
        if (state is not null && login.Caller.Kind == CallerKind.User) state[typeof(Remembered)] = new Remembered(header, login.Caller);
        return login;
    }

    /// <summary>Malformed credentials yield an empty name, which the authenticator rejects.</summary>
    private static (string Name, string Password) Parse(string header)
    {
        Span<byte> buffer = stackalloc byte[CredentialBytes];
        if (!Convert.TryFromBase64Chars(header.AsSpan(Basic.Length), buffer, out var length)) return ("", "");
        var pair = buffer[..length];
        return pair.IndexOf((byte)':') is >= 0 and var colon
            ? (Passwords.Decode(pair[..colon]), Passwords.Decode(pair[(colon + 1)..]))
            : ("", "");
    }

    private static Caller? TokenHolderOf(IHeaderDictionary headers, NodeParts node)
    {
        var security = node.Context.Settings.Security;
        var header = headers.Authorization.ToString();
        var given = headers[TokenHeader] is [{ } own] ? own
            : header.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase) ? header[Bearer.Length..].Trim()
            : "";
        return given.Length == 0 ? null
            : IsToken(given, security.AdminToken) || IsToken(given, node.GeneratedToken.Value) ? Caller.AdminToken
            : IsToken(given, security.ViewerToken) ? Caller.ViewerToken
            : null;
    }

    // The node and the client may share an environment file. The node strips quotes from the value, but the client may not.
    private static bool IsToken(string given, string token) =>
        token.Length > 0 && (IsSame(given, token) || IsSame(ShellText.Of(given), token));

    /// <summary>Compares in constant time to prevent timing attacks.</summary>
    private static bool IsSame(string given, string token) => CryptographicOperations.FixedTimeEquals(
        SHA256.HashData(Encoding.UTF8.GetBytes(given)), SHA256.HashData(Encoding.UTF8.GetBytes(token)));

    /// <summary>A connection's last login. Every request is compared with it, because a proxy shares connections between clients.</summary>
    private sealed class Remembered(string header, Caller caller)
    {
        public Caller? CallerOf(string given) =>
            !caller.IsRevoked
            // Kestrel reuses the previous request's string if a header has not changed.
            && (ReferenceEquals(given, header) || CryptographicOperations.FixedTimeEquals(BytesOf(given), BytesOf(header)))
                ? caller
                : null;

        private static ReadOnlySpan<byte> BytesOf(string text) => MemoryMarshal.AsBytes(text.AsSpan());
    }
}
