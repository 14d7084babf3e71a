using System.Collections.Immutable;

namespace AkkaKv.Node;

/// <summary>Loads <see cref="NodeSettings"/>: merges the sources, reads every section, and reports all errors in one exception.</summary>
internal static class SettingsLoader
{
    private static readonly ImmutableDictionary<string, string> NoVariables = ImmutableDictionary<string, string>.Empty;

    /// <param name="text">The HOCON text.</param>
    /// <param name="source">The name of the text's source, for error messages.</param>
    /// <param name="overrides">Command-line overrides in the form <c>key=value</c>.</param>
    /// <param name="environment">If null, no variable overrides a setting, and substitutions use this process's environment.</param>
    /// <exception cref="SettingsException">One or more settings are invalid.</exception>
    public static NodeSettings Load(
        string text, string source, IEnumerable<string> overrides, IReadOnlyDictionary<string, string>? environment)
    {
        var problems = new SettingProblems();
        var layers = SettingsLayers.Read(
            text, source, overrides, environment ?? NoVariables, environment ?? EnvironmentSettings.OfThisProcess(), problems);
        var reader = new SettingsReader(layers.Merged, SettingsLayers.Reference, problems);
        var settings = new NodeSettings(reader, layers) { Warnings = problems.Warnings };
        problems.ThrowIfAny();
        return settings;
    }
}
