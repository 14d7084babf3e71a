using System.CommandLine;
using System.Globalization;

namespace AkkaKv.Cli;

/// <summary><c>akkakv cert</c>: creates and renews the certificates of a cluster. It works on local files only.</summary>
internal static class CertCommand
{
    private const string Description =
        "Create and renew TLS certificates. Only the current user can read files with a private key. Each file is replaced atomically, so "
        + "you can repeat an interrupted command.";

    public static Command Create(Terminal terminal) => new("cert", Description)
    {
        CreateAuthorities(terminal),
        CreateNode(terminal),
        CreateClient(terminal),
        Renew(terminal),
    };

    private static Command CreateAuthorities(Terminal terminal) => Define(
        new Command("create-ca", "Create the certificate authorities. Nodes and clients each have one, which is never replaced."),
        terminal, "3650d", CertificateDirectory.Create,
        (_, manager, lifetime) => manager.CreateAuthoritiesAsync(lifetime ?? CertificateManager.AuthorityLifetime));

    private static Command CreateNode(Terminal terminal)
    {
        var hosts = new Argument<string[]>("HOST")
        {
            Description = "The host name or IP address of each node",
            Arity = ArgumentArity.OneOrMore,
        };
        var also = new Option<string[]>("--also")
        {
            Description = "Another name or address for these certificates, such as a load balancer's; repeatable",
            HelpName = "HOST",
        };
        return DefineCreation(
            new Command("create-node", "Create a certificate for each node. It is also valid for localhost.") { hosts, also },
            terminal, CertificateRole.Node,
            parsed => parsed.GetRequiredValue(hosts).Select(host => CertificateSubject.OfNode(host, parsed.GetValue(also) ?? [])));
    }

    private static Command CreateClient(Terminal terminal)
    {
        var users = new Argument<string[]>("USER") { Description = "The name of each user", Arity = ArgumentArity.OneOrMore };
        return DefineCreation(
            new Command("create-client", "Create a certificate that logs in as a user. It cannot act as a node.") { users },
            terminal, CertificateRole.Client, parsed => parsed.GetRequiredValue(users).Select(CertificateSubject.OfClient));
    }

    private static Command Renew(Terminal terminal)
    {
        var within = Durations.LongOption("--within", "Renew only the certificates that expire within this time [default: all]");
        var authorities = new Option<bool>("--ca") { Description = "Extend the two CAs instead. They keep their keys" };
        return Define(
            new Command("renew", "Renew the node and client certificates. Running nodes reload their files.") { within, authorities },
            terminal, "the lifetime that it had", Open,
            (parsed, manager, lifetime) => parsed.GetValue(authorities)
                ? manager.RenewAuthoritiesAsync(lifetime, parsed.GetValue(within))
                : manager.RenewAsync(lifetime, parsed.GetValue(within)));
    }

    private static Command DefineCreation(
        Command command, Terminal terminal, CertificateRole role, Func<ParseResult, IEnumerable<CertificateSubject>> subjects)
    {
        var overwrite = new Option<bool>("--overwrite") { Description = "Replace existing certificates" };
        command.Add(overwrite);
        return Define(command, terminal, "365d", Open, (parsed, manager, lifetime) => manager.CreateAsync(
            role, [.. subjects(parsed)], lifetime ?? CertificateManager.CertificateLifetime, parsed.GetValue(overwrite)));
    }

    private static CertificateDirectory Open(string path, IFileSync sync) => new(path, sync);

    private static Command Define(
        Command command,
        Terminal terminal,
        string defaultLifetime,
        Func<string, IFileSync, CertificateDirectory> open,
        Func<ParseResult, CertificateManager, TimeSpan?, Task> run)
    {
        var path = new Option<string?>("--dir") { Description = "The directory of the certificates [default: certs]", HelpName = "DIR" };
        var lifetime = Durations.LongOption("--lifetime", $"How long a new certificate is valid [default: {defaultLifetime}]");
        var json = new Option<bool>("--json") { Description = "Print one JSON object for each file" };
        command.Add(path);
        command.Add(lifetime);
        command.Add(json);
        command.SetAction(async (parsed, _) =>
        {
            // A bare number means seconds, where the user probably meant days.
            if (parsed.GetValue(lifetime) < CertificateManager.MinimumLifetime)
                throw CliException.Usage("--lifetime must be at least 2h.", "Give it with a unit, such as 90d.");
            if (parsed.GetValue(path) is "") throw CliException.Usage("--dir is empty.", "Omit it to use the directory certs.");
            using var directory = open(parsed.GetValue(path) ?? "certs", FileSync.Instance);
            var manager = new CertificateManager(
                directory, terminal.Time.GetUtcNow(), result => Print(result, terminal, parsed.GetValue(json)));
            await run(parsed, manager, parsed.GetValue(lifetime));
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static void Print(CertificateResult result, Terminal terminal, bool isJson)
    {
        var expiry = result.Certificate.NotAfter.ToUniversalTime();
        if (isJson)
        {
            terminal.WriteJsonLine(writer =>
            {
                writer.WriteStartObject();
                writer.WriteString("file", result.Path);
                writer.WriteString("change", result.Change.ToString().ToLowerInvariant());
                writer.WriteString("expiresAt", expiry);
                writer.WriteEndObject();
            });
            return;
        }

        terminal.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{result.Change} {result.Path}, valid until {expiry:u}"));
        if (result.IsCutShort)
            terminal.Warn($"{result.Path} expires with its CA.", "Extend the CA with `akkakv cert renew --ca`, and --lifetime if needed.");
    }
}
