using System.Globalization;

namespace AkkaKv.Node;

/// <summary>
/// Settings in environment variables. <c>AKKAKV__HTTP__PORT=9000</c> sets <c>akkakv.http.port</c>, and
/// <c>AKKA__REMOTE__RETRY_GATE_CLOSED_FOR=2s</c> sets Akka's <c>akka.remote.retry-gate-closed-for</c>.
/// </summary>
/// <remarks>
/// Two underscores map to a dot, one underscore maps to a hyphen, and names are lowercased. A list is either one comma-separated variable
/// (<c>AKKAKV__CLUSTER__SEED_NODES=a:4053,b:4053</c>) or one indexed variable per element (<c>..._SEED_NODES__0</c>). Empty variables are
/// ignored, because container definitions often cannot omit a variable.
/// </remarks>
internal static class EnvironmentSettings
{
    private const string Single = "AKKAKV_";

    /// <summary>These variables configure the client of an application, which may share its environment with a node.</summary>
    private const string OfClient = "AKKAKV__CLIENT__";

    private static readonly string[] Prefixes = ["AKKAKV__", "AKKA__"];

    /// <summary>The environment variables of this process.</summary>
    public static IReadOnlyDictionary<string, string> OfThisProcess() =>
        Environment.GetEnvironmentVariables().Cast<System.Collections.DictionaryEntry>()
            .ToDictionary(entry => (string)entry.Key, entry => (string?)entry.Value ?? "", StringComparer.Ordinal);

    /// <summary>Reads settings from environment variables.</summary>
    /// <param name="environment">All variables. Those without one of the two prefixes are ignored.</param>
    /// <param name="known">The keys that exist under <c>akkakv</c>.</param>
    /// <param name="problems">Collects errors and warnings.</param>
    public static SettingTree Read(IReadOnlyDictionary<string, string> environment, IEnumerable<string> known, SettingProblems problems)
    {
        var settings = new SettingTree(new SettingOrigin("environment"));
        var elements = new SortedDictionary<string, SortedDictionary<int, SettingText>>(StringComparer.Ordinal);
        var keysByFlatName = known.ToDictionary(key => Flat(key), StringComparer.OrdinalIgnoreCase);
        foreach (var (name, value) in environment.OrderBy(variable => variable.Key, StringComparer.Ordinal))
        {
            var origin = new SettingOrigin(name);
            var text = new SettingText(ShellText.Of(value), origin) { IsFromShell = true };
            if (text.Text.Length == 0 || name.StartsWith(OfClient, StringComparison.OrdinalIgnoreCase)) continue;
            if (!Prefixes.Any(prefix => name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase)))
            {
                // Kubernetes generates similar variables for services. Their values are URLs.
                if (name.StartsWith(Single, StringComparison.OrdinalIgnoreCase) && keysByFlatName.TryGetValue(name, out var key)
                    && !value.Contains("://", StringComparison.Ordinal))
                {
                    problems.Warn(null, $"{name} has no effect; did you mean {VariableOf(key)}?", origin);
                }

                continue;
            }

            var names = name.Split("__").Select(part => part.Replace('_', '-').ToLowerInvariant()).ToList();
            if (names.Contains(""))
            {
                problems.Add(null, $"The environment variable {name} is not a valid setting name: it has an empty segment", origin);
            }
            else if (names.Count > 2 && int.TryParse(names[^1], NumberStyles.None, CultureInfo.InvariantCulture, out var index))
            {
                var list = string.Join('.', names.SkipLast(1));
                if (!elements.TryGetValue(list, out var numbered)) elements[list] = numbered = [];
                numbered[index] = text;
            }
            else
            {
                settings.Set(names, text);
            }
        }

        foreach (var (list, numbered) in elements)
            settings.Set(SettingPath.Of(list), new SettingList([.. numbered.Values], numbered.Values.First().Origin));
        return settings;
    }

    private static string VariableOf(string key) => key.Replace(".", "__", StringComparison.Ordinal).Replace('-', '_').ToUpperInvariant();

    private static string Flat(string key) => key.Replace('.', '_').Replace('-', '_');
}
