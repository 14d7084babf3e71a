using System.CommandLine;
using System.CommandLine.Parsing;

namespace AkkaKv.Cli;

/// <summary>The options of <c>akkakv import --redis</c>.</summary>
internal sealed class RedisImportOptions
{
    private readonly Option<string?> _url = new(RedisAddress.Option)
    {
        Description = "Copy keys from a running server: redis://USER@HOST:PORT/DATABASE, or rediss:// for TLS. "
            + $"Without DATABASE, all are copied. The password is in the URL, ${RedisAddress.PasswordVariable} "
            + $"or ${RedisAddress.PasswordFileVariable}",
        HelpName = "URL",
    };

    private readonly Option<string?> _authorities =
        File("--redis-ca", "CA certificates of the Redis server, PEM [default: the system trust store]");

    private readonly Option<string?> _certificate = File("--redis-cert", "Client certificate for the Redis server, PEM or PKCS#12");
    private readonly Option<string?> _certificateKey = File("--redis-key", "Private key of that certificate, PEM");

    public RedisImportOptions(Command command)
    {
        command.Add(_url);
        foreach (var option in TlsOptions)
            command.Add(option);
    }

    private Option[] TlsOptions => [_authorities, _certificate, _certificateKey];

    /// <summary>True if the source is a Redis server.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="others">The options and arguments that apply only to other sources.</param>
    /// <exception cref="CliException">The command line mixes the options of different sources.</exception>
    public bool IsGiven(ParseResult parsed, IEnumerable<Symbol> others)
    {
        if (parsed.GetValue(_url) is null)
            return FirstGiven(parsed, TlsOptions) is { } option ? throw CliException.Usage($"{option} requires {_url.Name}.") : false;
        return FirstGiven(parsed, others) switch
        {
            null => true,
            ("--resume" or "--state") and var option => throw CliException.Usage(
                $"{option} cannot be combined with {_url.Name}, because a scan cannot be resumed.",
                "Run the same import again. It overwrites the keys that it has already copied."),
            var other => throw CliException.Usage($"{other} cannot be combined with {_url.Name}."),
        };
    }

    /// <summary>Connects to the source, and tells the user what will be copied and how to prepare the cluster.</summary>
    /// <exception cref="CliException">The options are invalid, or the source or the cluster is unavailable.</exception>
    public async Task<RedisSource> OpenAsync(
        ParseResult parsed, Terminal terminal, KvClient cluster, ClientOptions client, CancellationToken cancellationToken)
    {
        var address = RedisAddress.Parse(parsed.GetValue(_url)!, terminal.Environment);
        var certificates = CertificatesOf(parsed, address, text => terminal.Warn(text));
        var target = await RedisTarget.ReadAsync(cluster, client.TimeoutOf(parsed), cancellationToken);
        var server = await RedisServer.ConnectAsync(address, certificates, cancellationToken);
        int[] databases = address.Database is { } only ? [only] : [.. server.KeyCounts.Keys.DefaultIfEmpty(0)];
        // Some compatible servers and proxies omit the key counts from INFO.
        if (address.Database is null && server.KeyCounts.Count == 0)
            terminal.Error.WriteLine("The server lists no database with keys. To copy one other than 0, add its number to the URL.");
        foreach (var database in databases)
        {
            var size = server.KeyCounts.TryGetValue(database, out var keys) ? $" ({keys:N0} key{(keys == 1 ? "" : "s")})" : "";
            terminal.Error.WriteLine($"Copying database {database}{size} to {target.NameOf(database)}");
        }

        foreach (var warning in target.WarningsFor(databases, new CommandText(terminal.Program, parsed)))
            terminal.Error.WriteLine("Warning: " + warning);
        var skipped = new SkippedKeyLog(terminal.Error, client.IsJson(parsed));
        return new RedisSource(server, databases, target, skipped, new ImportNotices(terminal.Error.WriteLine), terminal.Time);
    }

    private static Option<string?> File(string name, string description) => new(name) { Description = description, HelpName = "FILE" };

    private static string? FirstGiven(ParseResult parsed, IEnumerable<Symbol> symbols) => symbols
        .FirstOrDefault(symbol => parsed.GetResult(symbol) is OptionResult { Implicit: false } or { Tokens.Count: > 0 })
        ?.Name;

    private Access CertificatesOf(ParseResult parsed, RedisAddress address, Action<string> warn)
    {
        if (!address.UsesTls && FirstGiven(parsed, TlsOptions) is { } option)
            throw CliException.Usage($"{option} requires a rediss:// URL.");
        return new Access
        {
            Authorities = parsed.GetValue(_authorities) is { } file ? Access.ReadAuthorities(file, warn) : null,
            Certificate = Access.ReadCertificate(
                parsed.GetValue(_certificate) ?? "", parsed.GetValue(_certificateKey) ?? "", _certificate.Name, _certificateKey.Name),
        };
    }
}
