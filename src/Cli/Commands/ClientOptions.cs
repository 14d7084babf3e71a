using System.CommandLine;
using System.Globalization;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using AkkaKv.Node;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>The options shared by all commands that connect to a cluster.</summary>
internal sealed class ClientOptions
{
    private static readonly TimeSpan TokenFileWait = TimeSpan.FromSeconds(15);

    private readonly Option<string[]> _servers = new("--server", "-s")
    {
        Description = "HTTP address of a node, or a local port; repeat for failover "
            + $"[default: ${ServerSet.EnvironmentVariable}, or local ports 8081, 8082 and 8083]",
        HelpName = "URL",
    };

    private readonly Option<string?> _clusterId = new("--cluster-id")
    {
        Description = $"Use only nodes of this cluster [default: ${ClusterPin.EnvironmentVariable}]",
        HelpName = "ID",
    };

    private readonly Option<TimeSpan?> _timeout;
    private readonly TimeSpan _defaultTimeout;

    private readonly Option<string?> _token = new("--token")
    {
        Description = $"Admin or viewer token for cluster operations [default: ${Access.TokenVariable}]",
        HelpName = "TOKEN",
    };

    private readonly Option<string?> _tokenFile = new("--token-file")
    {
        Description = $"File with the token, such as admin-token in a node's data directory [default: ${Access.TokenFileVariable}]",
        HelpName = "FILE",
    };

    private readonly Option<string?> _authorities = new("--ca")
    {
        Description = $"CA certificates for HTTPS, PEM or DER [default: ${Access.AuthoritiesVariable}, or the system trust store]",
        HelpName = "FILE",
    };

    private readonly Option<string?> _certificate = new("--client-cert")
    {
        Description = $"Client certificate to log in with, PEM or PKCS#12 [default: ${Access.CertificateVariable}]",
        HelpName = "FILE",
    };

    private readonly Option<string?> _certificateKey = new("--client-key")
    {
        Description = $"Private key of the client certificate, if in a separate file [default: ${Access.KeyVariable}]",
        HelpName = "FILE",
    };

    private readonly Option<bool> _json = new("--json") { Description = "Print JSON" };

    public ClientOptions(Command command, TimeSpan defaultTimeout, string timeoutMeaning)
    {
        _defaultTimeout = defaultTimeout;
        var seconds = defaultTimeout.TotalSeconds.ToString(CultureInfo.InvariantCulture);
        _timeout = Durations.Option("--timeout", $"{timeoutMeaning} [default: {seconds}s]");
        command.Add(_servers);
        command.Add(_clusterId);
        command.Add(_timeout);
        command.Add(_token);
        command.Add(_tokenFile);
        command.Add(_authorities);
        command.Add(_certificate);
        command.Add(_certificateKey);
        command.Add(_json);
    }

    /// <summary>False for a command that sends no token, and must work while a node's token file does not exist.</summary>
    public bool UsesToken { get; init; } = true;

    public bool IsJson(ParseResult parsed) => parsed.GetValue(_json);

    public TimeSpan TimeoutOf(ParseResult parsed) => parsed.GetValue(_timeout) ?? _defaultTimeout;

    /// <summary>Prints a response: as JSON with --json, otherwise as formatted text.</summary>
    public void Show(ParseResult parsed, Terminal terminal, KvResponse response, Action<IAnsiConsole> print)
    {
        if (!IsJson(parsed))
        {
            print(terminal.OutputConsole());
            return;
        }

        using var json = JsonDocument.Parse(response.Body);
        terminal.WriteJsonLine(json.WriteTo);
    }

    /// <summary>Waits a short time for a node that is starting to write the token file.</summary>
    public async Task WaitForTokenFileAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellationToken)
    {
        if (TokenFileOf(parsed, terminal) is not { Length: > 0 } file || File.Exists(file)) return;
        if (!IsJson(parsed)) terminal.Warn($"Waiting for {file}, which does not exist yet or belongs to another user.");
        var started = terminal.Time.GetTimestamp();
        while (!File.Exists(file) && terminal.Time.GetElapsedTime(started) < TokenFileWait)
            await Task.Delay(TimeSpan.FromMilliseconds(200), terminal.Time, cancellationToken);
    }

    public KvClient Connect(ParseResult parsed, Terminal terminal) => Connect(parsed, terminal, AccessOf(parsed, terminal));

    /// <summary>The same connection settings for the .NET client.</summary>
    public async Task<AkkaKvOptions> ForLanesAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellationToken)
    {
        var access = AccessOf(parsed, terminal);
        var login = access.Login ?? await LoginInUrlAsync(parsed, terminal, access, cancellationToken);
        return new()
        {
            Endpoints = [.. Servers(parsed, terminal).Select(server => server.OriginalString)],
            ClusterId = access.ClusterId,
            Timeout = TimeoutOf(parsed),
            Tls = access.ToTls(),
            User = login?.Name,
            Password = login?.Password,
            TimeProvider = terminal.Time,
        };
    }

    private KvClient Connect(ParseResult parsed, Terminal terminal, Access access) =>
        new(
            new ServerSet(Servers(parsed, terminal), terminal.Time), RetryPolicy.Default, terminal.Time, access,
            // With --json, standard error must contain only the error object.
            notice: IsJson(parsed) ? null : text => terminal.Warn(text));

    /// <summary>
    /// Credentials in a URL are a login if they reach a node that checks logins, and otherwise belong to a proxy. The .NET client always
    /// assumes the latter, so this asks a node which is the case.
    /// </summary>
    private async Task<UserLogin?> LoginInUrlAsync(ParseResult parsed, Terminal terminal, Access access, CancellationToken cancellation)
    {
        if (Servers(parsed, terminal).All(server => UserLogin.Of(server) is null)) return null;
        using var client = Connect(parsed, terminal, access with { Token = "" });
        var request = new KvRequest { Method = HttpMethod.Get, Target = Access.IdentityPath };
        var response = await client.SendAsync(request, TimeoutOf(parsed), cancellation);
        var isLogin = response.IsSuccess
            ? AdminQuery.Read<IdentityResponse>(response).User is not null
            : response is { Status: HttpStatusCode.Unauthorized, IsNodeError: true };
        return isLogin ? UserLogin.Of(response.Server) : null;
    }

    private Access AccessOf(ParseResult parsed, Terminal terminal) => new()
    {
        Token = UsesToken ? Access.ReadToken(TokenOf(parsed, terminal)) : "",
        ClusterId = ClusterIdOf(parsed, terminal),
        Login = UserLogin.Read(terminal),
        Authorities = AuthoritiesOf(parsed, terminal),
        Certificate = Access.ReadCertificate(
            CertificateFileOf(parsed, terminal), parsed.GetValue(_certificateKey) ?? terminal.Environment(Access.KeyVariable) ?? ""),
    };

    private string CertificateFileOf(ParseResult parsed, Terminal terminal) =>
        parsed.GetValue(_certificate) ?? terminal.Environment(Access.CertificateVariable) ?? "";

    private string TokenOf(ParseResult parsed, Terminal terminal)
    {
        if (TokenFileOf(parsed, terminal) is not { } file)
            return parsed.GetValue(_token) ?? terminal.Environment(Access.TokenVariable) ?? "";
        if (File.Exists(file)) return PasswordInput.FromFile(file, "token");
        // A container keeps the variable after its node has deleted the file.
        var hasLogin = UserLogin.Read(terminal) is not null || CertificateFileOf(parsed, terminal).Length > 0;
        if (hasLogin && parsed.GetValue(_tokenFile) is null) return "";
        throw CliException.Usage(
            $"The token file '{file}' does not exist, or its directory belongs to another user.",
            "If the cluster has an administrator, log in instead. Otherwise, a node writes a new token when it restarts.");
    }

    /// <summary>An option takes precedence over a variable, and of the variables, the token itself does.</summary>
    private string? TokenFileOf(ParseResult parsed, Terminal terminal)
    {
        var hasToken = parsed.GetValue(_token) is not null;
        if (parsed.GetValue(_tokenFile) is { } file)
            return hasToken ? throw CliException.Usage("--token and --token-file exclude each other.", "Omit one of them.") : file;
        if (hasToken || terminal.Environment(Access.TokenVariable) is { Length: > 0 }) return null;
        return terminal.Environment(Access.TokenFileVariable) is { Length: > 0 } variable ? variable : null;
    }

    /// <summary>An empty option often comes from an unset variable, so it does not turn the check off.</summary>
    private Guid? ClusterIdOf(ParseResult parsed, Terminal terminal)
    {
        var given = parsed.GetValue(_clusterId);
        var text = given ?? terminal.Environment(ClusterPin.EnvironmentVariable);
        if (given is null && string.IsNullOrEmpty(text)) return null;
        return Guid.TryParse(text, out var clusterId) ? clusterId : throw CliException.Usage(
            $"'{text}' is not a cluster ID.", $"Set --cluster-id or {ClusterPin.EnvironmentVariable} to the ID in `akkakv status`.");
    }

    private X509Certificate2Collection? AuthoritiesOf(ParseResult parsed, Terminal terminal) =>
        (parsed.GetValue(_authorities) ?? terminal.Environment(Access.AuthoritiesVariable)) is { Length: > 0 } file
            ? Access.ReadAuthorities(
                file, IsJson(parsed) ? null : text => terminal.Warn(text),
                mayBeEmpty: Servers(parsed, terminal).All(server => server.Scheme == Uri.UriSchemeHttp))
            : null;

    private IEnumerable<Uri> Servers(ParseResult parsed, Terminal terminal)
    {
        var isGiven = parsed.GetResult(_servers) is { Implicit: false };
        var named = isGiven ? string.Join(',', parsed.GetValue(_servers) ?? []) : terminal.Environment(ServerSet.EnvironmentVariable) ?? "";
        var servers = ServerAddress.ParseList(named).Distinct().ToList();
        // An empty --server often comes from an unset variable. Falling back to the default could reach the wrong cluster.
        if (isGiven && servers.Count == 0)
            throw CliException.Usage("--server is empty.", "Omit it to use a local cluster with the default ports.");
        return servers.Count > 0 ? servers : ServerSet.Defaults;
    }
}
