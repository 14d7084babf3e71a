using System.Net.Http.Headers;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>The CLI's credentials, trusted CAs and expected cluster.</summary>
internal sealed record Access
{
    public const string TokenVariable = "AKKAKV_ADMIN_TOKEN";
    public const string TokenFileVariable = "AKKAKV_ADMIN_TOKEN_FILE";
    public const string AuthoritiesVariable = "AKKAKV_CA";
    public const string CertificateVariable = "AKKAKV_CLIENT_CERT";
    public const string KeyVariable = "AKKAKV_CLIENT_KEY";
    public const string IdentityPath = "/whoami";

    public static Access None { get; } = new();

    /// <summary>Sent only with requests under <c>/cluster</c>.</summary>
    public string Token { get; init; } = "";

    /// <summary>The only cluster that may receive requests; null if the user has named none.</summary>
    public Guid? ClusterId { get; init; }

    /// <summary>The user to log in as; null for none.</summary>
    public UserLogin? Login { get; init; }

    /// <summary>The trusted CA certificates, or null to use the system trust store.</summary>
    public X509Certificate2Collection? Authorities { get; init; }

    /// <summary>The client certificate for mutual TLS; null for none.</summary>
    public X509Certificate2? Certificate { get; init; }

    /// <summary>Validates a token and trims surrounding whitespace, such as a file's trailing newline.</summary>
    /// <exception cref="CliException">The token contains characters that are not allowed in an HTTP header.</exception>
    public static string ReadToken(string given) => given.Trim() is var token && token.All(letter => letter is > ' ' and <= '~')
        ? token
        : throw CliException.Usage(
            "The admin token is invalid: it contains a space, a control character or a non-ASCII character.",
            $"Check the value of --token or {TokenVariable}, or the token file.");

    /// <param name="file">A PEM or DER file.</param>
    /// <param name="warn">Receives a warning if only a part of the file is readable.</param>
    /// <param name="mayBeEmpty">True if the command may not need a CA.</param>
    /// <exception cref="CliException">The file cannot be read or has no certificate.</exception>
    public static X509Certificate2Collection ReadAuthorities(string file, Action<string>? warn = null, bool mayBeEmpty = false)
    {
        const string NextStep = "Pass a PEM or DER file with the CA that signed the server's certificate.";
        try
        {
            var authorities = PeerTls.ReadAuthorities(file, out var skipped);
            if (skipped is not null) warn?.Invoke($"The CA file {file} was read only in part: {skipped}.");
            return authorities.Count > 0 || mayBeEmpty
                ? authorities
                : throw CliException.Usage($"The CA file {file} contains no certificate.", NextStep);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw CliException.Usage($"The CA certificates in {file} cannot be read: {error.Message.TrimEnd('.')}.", NextStep);
        }
    }

    /// <exception cref="CliException">The files cannot be read.</exception>
    public static X509Certificate2? ReadCertificate(
        string file, string keyFile, string option = "--client-cert", string keyOption = "--client-key")
    {
        var nextStep = $"Pass a PEM file with {option} and its unencrypted key with {keyOption}, or PKCS#12 without a password.";
        if (file.Length == 0)
            return keyFile.Length == 0 ? null : throw CliException.Usage($"{keyOption} requires {option}.", nextStep);
        try
        {
            return PeerTls.ReadCertificate(file, keyFile);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw CliException.Usage($"The client certificate {file} cannot be read: {error.Message.TrimEnd('.')}.", nextStep);
        }
    }

    /// <summary>Adds the credentials from the server URL, the login, and the token if the route requires it.</summary>
    public void Authorize(HttpRequestHeaders headers, Uri server, string target)
    {
        if (server.UserInfo.Length > 0)
        {
            var pair = Uri.UnescapeDataString(server.UserInfo) + (server.UserInfo.Contains(':', StringComparison.Ordinal) ? "" : ":");
            headers.Authorization = new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(pair)));
        }

        if (Login is { } login && !target.StartsWith("/health", StringComparison.Ordinal))
        {
            if (headers.Authorization is null) headers.Authorization = new AuthenticationHeaderValue("Basic", login.Encoded);
            else headers.Add(HeaderNames.Login, $"Basic {login.Encoded}");
        }

        // Only the repair of journals, which is part of a restore, sends batches.
        var takesToken = target.StartsWith("/cluster", StringComparison.Ordinal) || target == Protocol.BatchStore.Path
            || (target == IdentityPath && Login is null);
        if (Token.Length == 0 || !takesToken) return;
        if (headers.Authorization is null) headers.Authorization = new AuthenticationHeaderValue("Bearer", Token);
        else headers.Add(HeaderNames.Token, Token);
    }

    /// <summary>
    /// Creates TLS options that present <see cref="Certificate"/> and trust <see cref="Authorities"/> or the system trust store.
    /// </summary>
    public SslClientAuthenticationOptions ToTls()
    {
        var tls = Authorities is null ? new SslClientAuthenticationOptions() : TrustAnchors.ForClient(Authorities);
        if (Certificate is { } own)
            tls.ClientCertificateContext = SslStreamCertificateContext.Create(own, PeerTls.IntermediatesOf(own), offline: true);
        return tls;
    }
}
