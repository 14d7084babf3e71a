using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>TLS and access token settings (docs/operate/security.md).</summary>
internal sealed record SecuritySettings
{
    /// <summary>The setting that names the CAs of client certificates.</summary>
    internal const string ClientAuthoritiesKey = "akkakv.security.client-authorities-file";

    internal const string AllowAnonymousKey = "akkakv.security.allow-anonymous";

    private const int MinimumTokenLength = 16;

    /// <summary>True if the node may accept connections from other machines without TLS.</summary>
    public required bool AllowsPlaintext { get; init; }

    /// <summary>Mutual TLS with other nodes and Akka clients; null for plaintext.</summary>
    public required PeerTls? Remote { get; init; }

    /// <summary>True if only trusted peers can reach the Akka port: it uses TLS, is on loopback, or is declared firewalled.</summary>
    public bool IsAkkaPortProtected { get; init; }

    /// <summary>The certificate that the HTTP server starts with; null for plain HTTP.</summary>
    public required X509Certificate2? Http { get; init; }

    /// <summary>The configured token for requests to <c>/cluster</c>; empty for none.</summary>
    public required string AdminToken { get; init; }

    /// <summary>The token that grants read-only access to everything under <c>/cluster</c>; empty for none.</summary>
    public string ViewerToken { get; init; } = "";

    /// <summary>Log-ready descriptions of the listeners that accept plaintext connections from other machines.</summary>
    public required IReadOnlyList<string> OpenDoors { get; init; }

    /// <summary>True if the operator lets other machines use the keys without a login.</summary>
    internal bool AllowsAnonymous { get; init; }

    /// <summary>True if the settings show that other machines can reach the node, directly or through a proxy.</summary>
    public bool IsExposed { get; internal init; }

    /// <summary>True if the node may use only rings that enforce access control.</summary>
    public bool RequiresLogin => IsExposed && !AllowsAnonymous;

    /// <summary>
    /// True if local callers may administer the cluster until it enforces access control. An exposed node never trusts them, because a
    /// proxy, a tunnel or a sidecar can make any caller look local.
    /// </summary>
    internal bool TrustsLocalCallers => !IsExposed && AdminToken.Length == 0;

    /// <summary>The current certificate of the HTTP server; null for plain HTTP.</summary>
    internal ServerCertificate? Https { get; init; }

    /// <summary>The files that <see cref="Remote"/> is reloaded from.</summary>
    internal TlsFiles? RemoteFiles { get; init; }

    /// <summary>The files that <see cref="Https"/> is reloaded from.</summary>
    internal TlsFiles? HttpFiles { get; init; }

    /// <summary>The current certificate of the Redis listener; null if the listener is off or uses plaintext.</summary>
    internal ServerCertificate? Redis { get; init; }

    /// <summary>The files that <see cref="Redis"/> is reloaded from.</summary>
    internal TlsFiles? RedisFiles { get; init; }

    /// <summary>The CAs whose certificates log in as users; null if there are no such logins.</summary>
    internal ClientAuthorities? Clients { get; init; }

    /// <summary>The file that <see cref="Clients"/> is reloaded from.</summary>
    internal TlsFiles? ClientFiles { get; init; }

    /// <summary>True if Petabridge.Cmd is served even while logins are enforced.</summary>
    internal bool AllowsPbm { get; init; }

    /// <summary>How often the TLS files are checked for changes.</summary>
    internal TimeSpan ReloadInterval { get; init; }

    /// <inheritdoc/>
    public override string ToString() => $"TLS between nodes {(Remote is null ? "off" : "on")}, HTTPS {(Http is null ? "off" : "on")}";

    internal static SecuritySettings Read(SettingsReader read, AddressSettings addresses, RedisSettings? redis, bool hasProxy)
    {
        var shared = SharedTlsFiles.Read(read);
        var remoteFiles = FilesOf("akkakv.remote.tls", shared?.ForPeers);
        var httpFiles = FilesOf("akkakv.http.tls", shared?.ForServers);
        var (hasRemote, hasHttp) = (remoteFiles is not null, httpFiles is not null);
        var allows = read.Switch("akkakv.security.allow-plaintext");
        var open = new List<string>();
        var (admin, viewer) = (ReadToken(read, "akkakv.http.admin-token"), ReadToken(read, "akkakv.http.viewer-token"));
        if (viewer.Token.Length > 0 && viewer.Token == admin.Token)
            read.Fail(viewer.Key, "is the same as the admin token, which would give viewers full access; choose a different token");
        if (!hasRemote) CheckListener(read, "akkakv.remote", addresses.RemoteHost, allows, open);
        if (!hasHttp) CheckListener(read, "akkakv.http", addresses.HttpHost, allows, open);
        var remote = remoteFiles is null ? null : ReadPeerTls(read, remoteFiles);
        var http = httpFiles is null ? null : ReadCertificate(read, httpFiles);
        if (http is not null && !read.Switch("akkakv.http.tls.enabled")) SharedTlsFiles.RequireNodeCertificate(read, http);
        var redisFiles = FilesOf("akkakv.redis.tls", shared?.ForServers, isListening: redis is not null);
        var redisCertificate = redisFiles is null ? null : ReadCertificate(read, redisFiles);
        if (redis is not null && redisFiles is null) CheckListener(read, "akkakv.redis", redis.Host, allows, open);
        var clientFiles = read.Text(ClientAuthoritiesKey) is { Length: > 0 } clientFile
            ? TlsFiles.OfAuthorities(ClientAuthoritiesKey, clientFile)
            : shared?.ForClients;
        var allowsAnonymous = read.Switch(AllowAnonymousKey);
        var isAkkaPortProtected = read.Switch("akkakv.remote.firewalled") || hasRemote || addresses.IsAkkaPortLocal;
        if (!isAkkaPortProtected && !allowsAnonymous) RejectOpenAkkaPort(read, addresses);
        var isLocal = addresses.IsAkkaPortLocal && HostText.IsLoopback(addresses.HttpHost)
            && (redis is null || HostText.IsLoopback(redis.Host));
        return new SecuritySettings
        {
            AllowsPlaintext = allows,
            AllowsAnonymous = allowsAnonymous,
            IsExposed = !isLocal || hasProxy || allowsAnonymous,
            IsAkkaPortProtected = isAkkaPortProtected,
            Remote = remote,
            Http = http,
            Https = http is null ? null : new ServerCertificate(http),
            RemoteFiles = remoteFiles,
            HttpFiles = httpFiles,
            Redis = redisCertificate is null ? null : new ServerCertificate(redisCertificate),
            RedisFiles = redisFiles,
            Clients = clientFiles is null ? null : ReadClients(read, clientFiles, remote),
            ClientFiles = clientFiles,
            AllowsPbm = read.Switch("akkakv.security.allow-pbm"),
            ReloadInterval = read.Duration("akkakv.security.reload-interval", TimeSpan.FromMilliseconds(50), TimeSpan.FromHours(1)),
            AdminToken = admin.Token,
            ViewerToken = viewer.Token,
            OpenDoors = open,
        };

        TlsFiles? FilesOf(string section, TlsFiles? fallback, bool isListening = true)
        {
            var isEnabled = read.Switch($"{section}.enabled");
            return !isListening ? null : isEnabled ? TlsFiles.Read(read, section) : fallback;
        }
    }

    private static void CheckListener(SettingsReader read, string listener, string host, bool allows, List<string> open)
    {
        if (HostText.IsLoopback(host)) return;
        open.Add($"{listener}.host is {host}");
        if (allows || !read.AreValid("akkakv.security.allow-plaintext", $"{listener}.tls.enabled")) return;
        read.Fail(
            $"{listener}.host",
            $"is {host}, which is reachable from other machines, but {listener}.tls.enabled is off, "
            + "so passwords and data would cross the network unencrypted. "
            + "Enable TLS, or set akkakv.security.allow-plaintext = on if the network is private");
    }

    private static void RejectOpenAkkaPort(SettingsReader read, AddressSettings addresses)
    {
        if (!read.AreValid(AllowAnonymousKey, "akkakv.remote.firewalled", "akkakv.remote.tls.enabled")) return;
        var (key, host) = HostText.IsLoopback(addresses.RemoteHost)
            ? ("akkakv.remote.public-host", addresses.PublicHost)
            : ("akkakv.remote.host", addresses.RemoteHost);
        read.Fail(
            key,
            $"is {host}, but the Akka port has no TLS, so anyone who can reach it could act as a node and use every key. "
            + "Enable TLS, or set akkakv.remote.firewalled = on if a firewall admits only nodes to that port. "
            + $"To serve everyone without a login, as an existing open cluster does, set {AllowAnonymousKey} = on");
    }

    private static PeerTls? ReadPeerTls(SettingsReader read, TlsFiles files)
    {
        const string PinnedKey = "akkakv.remote.tls.pinned";
        var certificate = ReadCertificate(read, files);
        var authorities = ReadAuthorities(read, files);
        var pinned = read.List(PinnedKey);
        if (certificate is null || authorities is null) return null;
        if (authorities.Count > 0 || pinned.Length > 0)
        {
            var tls = new PeerTls(certificate, authorities, pinned);
            // Not an error, because other nodes may trust other CAs.
            if (authorities.Count > 0 && !tls.Accepts(certificate, out var reason))
                read.Warn($"{files.Section}.certificate-file", $"will probably make other nodes reject this node, because {reason}");
            return tls;
        }

        read.Fail(files.AuthoritiesKey, files.Authorities.Length > 0
            ? $"{Naming(files)} contains no certificate in PEM or DER format"
            : $"and {PinnedKey} are both empty, so no peer could connect; set at least one");
        return null;
    }

    private static ClientAuthorities? ReadClients(SettingsReader read, TlsFiles files, PeerTls? remote)
    {
        if (ReadAuthorities(read, files) is not { } authorities) return null;
        if (authorities.Count == 0)
            read.Fail(files.AuthoritiesKey, $"{Naming(files)} contains no certificate in PEM or DER format");
        else if (ClientAuthorities.Overlap(authorities, remote) is { } overlap)
            read.Fail(files.AuthoritiesKey, $"{Naming(files)} cannot be used: {overlap}; give clients a CA of their own");
        return new ClientAuthorities(authorities, remote);
    }

    private static X509Certificate2Collection? ReadAuthorities(SettingsReader read, TlsFiles files)
    {
        if (files.Authorities.Length == 0) return [];
        string? skipped = null;
        var authorities = Open(
            read, files.AuthoritiesKey, files.Authorities, () => PeerTls.ReadAuthorities(files.Authorities, out skipped), Naming(files));
        if (authorities is not null && skipped is not null)
            read.Warn(files.AuthoritiesKey, $"{Naming(files)} was read only in part: {skipped}");
        return authorities;
    }

    /// <summary>The words that lead from a setting to its CA file in a message.</summary>
    private static string Naming(TlsFiles files) =>
        $"{(files.AuthoritiesKey == SharedTlsFiles.Key ? "needs" : "is")} '{files.Authorities}', which";

    private static X509Certificate2? ReadCertificate(SettingsReader read, TlsFiles files)
    {
        if (files.Certificate.Length == 0) return null;
        return Open(read, $"{files.Section}.certificate-file", files.Certificate, () =>
        {
            try
            {
                var certificate = PeerTls.ReadCertificate(files.Certificate, files.Key, files.Password);
                return certificate.HasPrivateKey ? certificate : throw new CryptographicException("it contains no private key");
            }
            catch (KeyFileException e) when (files.Key.Length > 0)
            {
                read.Fail($"{files.Section}.key-file", $"cannot be used: {e.Message}");
                return null;
            }
        });
    }

    // Opens the file named by a setting. On failure, records an error and returns null.
    private static T? Open<T>(SettingsReader read, string key, string file, Func<T?> open, string? naming = null)
        where T : class
    {
        try
        {
            return open();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            read.Fail(key, $"{naming ?? $"is '{file}', which"} cannot be read: {e.Message.TrimEnd('.')}");
            return null;
        }
    }

    /// <summary>Reads a token from a setting or from the file in its <c>-file</c> variant. Also returns the key that supplied it.</summary>
    private static (string Key, string Token) ReadToken(SettingsReader read, string setting)
    {
        var key = setting;
        var token = read.Text(key);
        if (read.Text($"{setting}-file") is { Length: > 0 } file)
        {
            key = $"{setting}-file";
            if (token.Length > 0) read.Fail(key, $"is set together with {setting}; set only one of them");
            token = Open(read, key, file, () => File.ReadAllText(file))?.Trim() ?? "";
        }

        if (token.Length is > 0 and < MinimumTokenLength || !token.All(each => each is > ' ' and < (char)127))
        {
            read.Fail(
                key,
                $"has an invalid token of {token.Length} characters; "
                + $"it must be at least {MinimumTokenLength} ASCII characters without spaces");
        }

        return (key, token);
    }
}
