using System.Text.RegularExpressions;

namespace AkkaKv.Protocol;

/// <summary>A comma-separated list of endpoints, followed by any number of <c>;NAME=VALUE</c> options.</summary>
/// <remarks>
/// A value in double quotes can contain semicolons, and doubles its own quotes. Errors never quote the text, because any part of a
/// malformed string may belong to the password. A class, because a record would print the password.
/// </remarks>
internal sealed partial class ConnectionString
{
    private const string Syntax =
        "The options are User, Password, CaFile and ClusterId, as in https://HOST:8080;User=NAME;Password=SECRET. "
        + "Put a value that contains a semicolon in double quotes.";

    private static readonly string[] Names = [nameof(User), nameof(Password), nameof(CaFile), nameof(ClusterId)];

    private readonly Dictionary<string, string> _options;

    private ConnectionString(string endpoints, Dictionary<string, string> options)
    {
        Endpoints = endpoints;
        _options = options;
        if (!options.TryGetValue(nameof(ClusterId), out var text)) return;
        ClusterId = Guid.TryParse(text, out var clusterId)
            ? clusterId
            : throw new ArgumentException("The ClusterId in the connection string is not a GUID. 'akkakv status' shows the cluster's ID.");
    }

    public string Endpoints { get; }

    public Guid? ClusterId { get; }

    public string? User => _options.GetValueOrDefault(nameof(User));

    public string? Password => _options.GetValueOrDefault(nameof(Password));

    public string? CaFile => _options.GetValueOrDefault(nameof(CaFile));

    /// <exception cref="ArgumentException">An option is malformed, unknown or repeated.</exception>
    public static ConnectionString Parse(string text)
    {
        var start = FirstOption().Match(text) is { Success: true } first ? first.Index : text.Length;
        var options = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        for (var at = start; at < text.Length;)
        {
            var option = Option().Match(text, at);
            if (!option.Success) throw Invalid("a malformed option", at);
            var name = option.Groups["name"].Value;
            if (name.Length > 0)
            {
                if (!Names.Contains(name, StringComparer.OrdinalIgnoreCase)) throw Invalid("an unknown option", at);
                if (!options.TryAdd(name, ValueOf(option))) throw Invalid("a repeated option", at);
            }

            at += option.Length;
        }

        return new ConnectionString(text[..start], options);
    }

    private static string ValueOf(Match option) => option.Groups["quoted"] is { Success: true } quoted
        ? quoted.Value.Replace("\"\"", "\"", StringComparison.Ordinal)
        : option.Groups["plain"].Value.TrimEnd();

    private static ArgumentException Invalid(string problem, int index) =>
        new($"The connection string has {problem} after character {index + 1}. {Syntax}");

    /// <summary>A URL can contain semicolons too. Other common names for a login also end it, so that they are never logged.</summary>
    [GeneratedRegex(@";\s*(ClusterId|CaFile|User[\w ]*|Uid|Pass\w*|Pwd)\s*=", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex FirstOption();

    [GeneratedRegex("""\G;\s*((?<name>\w[\w ]*?)\s*=(?>\s*)("(?<quoted>([^"]|"")*)"\s*|(?!")(?<plain>[^;]*)))?(?=;|\z)""")]
    private static partial Regex Option();
}
