using System.Globalization;

namespace AkkaKv.Cli;

/// <summary>
/// Reads the address of a node as people type it: <c>http://127.0.0.1:8081</c>, <c>localhost:8081</c>, <c>[::1]:8081</c>, or a port of this machine,
/// <c>8081</c>. Refuses text that .NET would take for another machine than it names: 8301 for 0.0.32.109, 10.0.1 for 10.0.0.1.
/// The address of a proxy may have a path prefix and credentials: <c>https://ann:password@example.net/store</c>.
/// </summary>
internal static class ServerAddress
{
    private const string NextStep = "Write it like http://127.0.0.1:8081, or only the port for this machine.";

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

    /// <summary>The path of the result ends in a slash, so that routes can be resolved against it.</summary>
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

    /// <summary>The port, if there is nothing else; also with the colon that other programs want before it.</summary>
    private static int? PortOf(string text)
    {
        var digits = text.StartsWith(':') ? text[1..] : text;
        return ushort.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0 ? port : null;
    }

    /// <summary>.NET completes and converts numbers that are no whole IPv4 address.</summary>
    private static bool IsAsTyped(Uri server) =>
        server.HostNameType != UriHostNameType.IPv4
            || server.OriginalString.Split("://")[1].Split('@')[^1].Split(':', '/')[0] == server.Host;
}
