using System.Globalization;

namespace AkkaKv.Cli;

/// <summary>
/// Parses a node address: <c>http://127.0.0.1:8081</c>, <c>localhost:8081</c>, <c>[::1]:8081</c>, or a local port such as <c>8081</c>.
/// Rejects abbreviated IPv4 addresses that .NET would silently expand, such as 10.0.1 to 10.0.0.1. A proxy address can have a path prefix
/// and credentials: <c>https://ann:password@example.net/store</c>.
/// </summary>
internal static class ServerAddress
{
    private const string NextStep = "Use the form http://127.0.0.1:8081, or just the port for a local node.";

    /// <summary>Parses a comma-separated list.</summary>
    /// <exception cref="CliException">An entry is not the address of a node.</exception>
    public static IReadOnlyList<Uri> ParseList(string list) =>
    [
        .. list.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(typed => TryParse(typed) ?? throw Invalid(typed, list)),
    ];

    /// <exception cref="CliException">The text is not the address of a node.</exception>
    public static Uri Parse(string typed) => TryParse(typed) ?? throw Invalid(typed, typed);

    /// <summary>A comma in a password splits the address, so any entry of a list with credentials may be part of a password.</summary>
    private static CliException Invalid(string typed, string list) => list.AsSpan().ContainsAny('@', '=')
        ? CliException.Usage(
            "A server address is invalid (not shown, because it may contain a password).",
            "Use the form http://USER:PASSWORD@HOST:PORT, and percent-encode special characters in the password.")
        : CliException.Usage($"'{WithScheme(typed)}' is not the address of a server.", NextStep);

    private static string WithScheme(string text) => text.Contains("://", StringComparison.Ordinal) ? text : "http://" + text;

    /// <summary>The resulting path ends in a slash, so routes can be resolved against it.</summary>
    private static Uri? TryParse(string typed)
    {
        var text = typed.TrimEnd('/');
        if (PortOf(text) is { } port) return new Uri(string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{port}"));
        if (text.EndsWith(':') || !Uri.TryCreate(WithScheme(text) + "/", UriKind.Absolute, out var server)) return null;
        // An unescaped delimiter in a password turns parts of the password into a host name, port or path.
        var isMisparsed = server.AbsolutePath.Contains('@', StringComparison.Ordinal)
            || (text != WithScheme(text) && server.UserInfo.Length > 0 && !server.UserInfo.Contains(':', StringComparison.Ordinal));
        return server is { Scheme: "http" or "https", Query: "", Fragment: "", Port: > 0 } && !isMisparsed && IsAsTyped(server)
            ? server
            : null;
    }

    /// <summary>Parses an address that is only a port, with or without a leading colon.</summary>
    private static int? PortOf(string text)
    {
        var digits = text.StartsWith(':') ? text[1..] : text;
        return ushort.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0 ? port : null;
    }

    /// <summary>.NET expands partial and non-decimal IPv4 addresses, so the parsed host can differ from the input.</summary>
    private static bool IsAsTyped(Uri server) =>
        server.HostNameType != UriHostNameType.IPv4
            || server.OriginalString.Split("://")[1].Split('@')[^1].Split(':', '/')[0] == server.Host;
}
