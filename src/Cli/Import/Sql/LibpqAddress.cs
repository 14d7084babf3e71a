using System.Data.Common;
using System.Text.RegularExpressions;
using Npgsql;

namespace AkkaKv.Cli;

/// <summary>
/// Translates the two formats that psql accepts, URLs and space-separated settings, to an Npgsql connection string. Errors identify a
/// parameter by position, because its name may be part of a password that was not escaped.
/// </summary>
internal static partial class LibpqAddress
{
    private const string Escaping = "In a URL, percent-encode these characters in the password: @ as %40, / as %2F, ? as %3F, & as %26.";
    private const string SslMode = "SSL Mode";
    private const string RootCertificate = "Root Certificate";

    /// <summary>The libpq, JDBC and Prisma parameters that Npgsql spells differently. Npgsql's own keywords are also accepted.</summary>
    private static readonly Dictionary<string, string> Keywords = new(StringComparer.OrdinalIgnoreCase)
    {
        ["dbname"] = "Database",
        ["user"] = "Username",
        ["sslrootcert"] = RootCertificate,
        ["sslcert"] = "SSL Certificate",
        ["gssencmode"] = "GSS Encryption Mode",
        ["channel_binding"] = "Channel Binding",
        ["connect_timeout"] = "Timeout",
        ["application_name"] = "Application Name",
        ["target_session_attrs"] = "Target Session Attributes",
        ["keepalives_idle"] = "TCP Keepalive Time",
        ["keepalives_interval"] = "TCP Keepalive Interval",
        ["currentSchema"] = "Search Path",
        ["search_path"] = "Search Path",
        ["schema"] = "Search Path",
    };

    /// <summary>Parameters that affect neither security nor the imported data. Text is always requested as UTF-8.</summary>
    private static readonly string[] Ignored =
    [
        "client_encoding", "fallback_application_name", "keepalives", "keepalives_count", "tcp_user_timeout", "load_balance_hosts",
        "pgbouncer", "connection_limit", "pool_timeout",
    ];

    /// <summary>Npgsql requires this capitalization.</summary>
    private static readonly string[] AuthMethods = ["Password", "MD5", "GSS", "SSPI", "ScramSHA256", "None"];

    /// <param name="url">The URL without its scheme. <see cref="Uri"/> cannot parse host lists or socket directories.</param>
    public static string FromUrl(string url)
    {
        if (Url().Match(url) is not { Success: true } match)
            throw CliException.Usage("The database URL is invalid.", "Use postgres://USER:PASSWORD@HOST:PORT/DATABASE. " + Escaping);
        var settings = new DbConnectionStringBuilder();
        foreach (var keyword in (string[])["Host", "Port", "Database", "Username", "Password"])
        {
            if (match.Groups[keyword].Length > 0)
                settings[keyword] = Uri.UnescapeDataString(match.Groups[keyword].Value);
        }

        var parameters = match.Groups["Query"].Value.Split('&', StringSplitOptions.RemoveEmptyEntries)
            .Select(parameter => parameter.Split('=', 2))
            .Select(pair => (Uri.UnescapeDataString(pair[0]), Uri.UnescapeDataString(pair.ElementAtOrDefault(1) ?? "")));
        return Translate(settings, parameters);
    }

    /// <summary>Translates <c>host=db dbname=shop</c>. Returns null if the text has another format.</summary>
    public static string? FromSettings(string text)
    {
        if (Settings().Match(text) is not { Success: true } match)
            return null;
        var parameters = match.Groups["name"].Captures
            .Zip(match.Groups["value"].Captures, (name, value) => (name.Value, Escape().Replace(value.Value, "$1")));
        return Translate(new DbConnectionStringBuilder(), parameters);
    }

    private static string Translate(DbConnectionStringBuilder settings, IEnumerable<(string Name, string Value)> parameters)
    {
        foreach (var (index, (name, value)) in parameters.Index().Where(parameter => !Ignored.Contains(parameter.Item.Name)))
        {
            var (keyword, translated) = (name, value) switch
            {
                // As in JDBC, ssl=true verifies the server, and sslmode takes precedence.
                ("ssl", _) when settings.TryGetValue(SslMode, out var mode) => (SslMode, (string)mode),
                ("ssl", "true") => (SslMode, "verifyfull"),
                ("ssl", "false") => (SslMode, "disable"),
                ("sslmode", _) => (SslMode, value.Replace("-", "", StringComparison.Ordinal)),
                ("require_auth", _) => ("Require Auth", TranslateAuthMethods(value)),
                _ => (Keywords.GetValueOrDefault(name, name), value),
            };
            Validate(index + 1, keyword, translated);
            settings[keyword] = translated;
        }

        ApplyRootCertificate(settings);
        return settings.ConnectionString;
    }

    private static string TranslateAuthMethods(string methods) => AuthMethods.Aggregate(
        methods.Replace("-", "", StringComparison.Ordinal),
        (text, method) => text.Replace(method, method, StringComparison.OrdinalIgnoreCase));

    private static void Validate(int position, string keyword, string value)
    {
        var probe = new NpgsqlConnectionStringBuilder();
        if (!probe.ContainsKey(keyword))
            throw CliException.Usage($"Connection parameter {position} is not supported.", "Correct its name or remove it. " + Escaping);
        try
        {
            probe[keyword] = value;
        }
        catch (ArgumentException)
        {
            throw CliException.Usage($"Connection parameter {position} ({keyword}) has an invalid value.", "Correct it or remove it.");
        }
    }

    /// <summary>In libpq, naming a root certificate turns on verification. Npgsql would skip it unless the mode asks for it.</summary>
    private static void ApplyRootCertificate(DbConnectionStringBuilder settings)
    {
        if (!settings.TryGetValue(RootCertificate, out var root))
            return;
        if (root is "system")
        {
            settings.Remove(RootCertificate);
            settings[SslMode] = "verifyfull";
        }
        else if (settings.TryGetValue(SslMode, out var mode) && mode is "require")
        {
            settings[SslMode] = "verifyca";
        }
    }

    [GeneratedRegex("""
        ^// ((?<Username>[^:/?]*) (:(?<Password>[^/?]*))? @)?
        ( (\[(?<Host>[^\]]+)\] | (?<Host>[^:/?@,]*)) (:(?<Port>\d{1,5}))?
        | (?<Host>(\[[^\]]+\] | [\w.-]+) (:\d{1,5})? (, (\[[^\]]+\] | [\w.-]+) (:\d{1,5})?)+) )
        (/(?<Database>[^/?@]*)/?)? (\?(?<Query>.*))? $
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Url();

    [GeneratedRegex(@"^\s*(?>(?<name>[a-z_]+)\s*=\s*('(?<value>(\\.|[^'\\])*)'|(?<value>(\\.|[^\s;'\\])+))(\s+|$))+$")]
    private static partial Regex Settings();

    [GeneratedRegex(@"\\(.)")]
    private static partial Regex Escape();
}
