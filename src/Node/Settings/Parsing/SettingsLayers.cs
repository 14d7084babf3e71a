using System.Collections.Immutable;
using System.Text.RegularExpressions;

namespace AkkaKv.Node;

/// <summary>
/// Merges the four sources of settings. From highest precedence to lowest: command-line overrides, environment variables, the node's file,
/// and the embedded reference configuration. Every value keeps its source location.
/// </summary>
internal sealed partial class SettingsLayers
{
    private SettingsLayers(SettingTree merged) => Merged = merged;

    /// <summary>The reference configuration: every key with its default.</summary>
    public static SettingTree Reference { get; } = ReadReference();

    private static KnownKeys Known { get; } = new(Reference);

    /// <summary>The settings of all sources, merged.</summary>
    public SettingTree Merged { get; }

    /// <summary>Reads all sources.</summary>
    /// <param name="file">The text of the node's file.</param>
    /// <param name="fileName">The name of the file, for messages.</param>
    /// <param name="overrides">Command-line overrides in the form <c>key=value</c>.</param>
    /// <param name="variables">Environment variables that set keys.</param>
    /// <param name="environment">Environment variables available to substitutions.</param>
    /// <param name="problems">Collects errors and warnings. Keys with errors are omitted, so they take their defaults.</param>
    /// <exception cref="SettingsException">Braces or quotes are unbalanced, so the keys cannot be determined.</exception>
    public static SettingsLayers Read(
        string file, string fileName, IEnumerable<string> overrides, IReadOnlyDictionary<string, string> variables,
        IReadOnlyDictionary<string, string> environment, SettingProblems problems)
    {
        SettingTree[] sources =
        [
            ReadOverrides(overrides, problems),
            EnvironmentSettings.Read(variables, Known.All, problems),
            HoconReader.Read(SettingsFile.WithLineFeeds(file), fileName, problems),
            Reference,
        ];
        if (problems.HasStructural) problems.ThrowIfAny();
        var references = new SettingReferences(sources, environment, problems);
        var resolved = sources.Select((source, index) => index < sources.Length - 1 ? references.Resolve(index) : source).ToList();
        if (problems.HasStructural) problems.ThrowIfAny();
        var validated = resolved.Select((source, index) => index < sources.Length - 1 ? Known.Check(source, problems) : source).ToList();
        var merged = (SettingTree)SettingReferences.Merge(validated)!;
        foreach (var (path, value) in merged.Leaves().ToList())
        {
            if (value is not SettingText { IsFromShell: true } text || Reference.Find(path) is not SettingList) continue;
            var items = ShellText.ListOf(text.Text).Select(item => new SettingText(item, text.Origin));
            merged.Set(path, new SettingList([.. items], text.Origin));
        }

        return new SettingsLayers(merged);
    }

    /// <summary>All AkkaKv settings, and the Akka settings that AkkaKv or the user overrides, sorted by key.</summary>
    public ImmutableArray<EffectiveSetting> Effective() =>
    [
        .. Merged.Leaves().Where(leaf => leaf.Path[0] is "akka" or "akkakv").Select(leaf =>
        {
            var key = SettingPath.KeyOf(leaf.Path);
            var byDefault = Reference.Find(leaf.Path) is { } value ? TextOf(value) : null;
            return new EffectiveSetting(key, SecretText.OfSetting(key, TextOf(leaf.Value)), leaf.Value.Origin.Source, byDefault)
            {
                Line = leaf.Value.Origin.TextLine,
            };
        }).OrderBy(setting => setting.Key, StringComparer.Ordinal),
    ];

    private static string TextOf(SettingValue value) => value switch
    {
        SettingList list => $"[{string.Join(", ", list.Items.Select(TextOf))}]",
        SettingText text => text.Normalized,
        _ => "{...}",
    };

    private static SettingTree ReadOverrides(IEnumerable<string> overrides, SettingProblems problems)
    {
        var settings = new SettingTree(new SettingOrigin(SettingOrigin.Override));
        foreach (var text in overrides)
        {
            if (Assignment().Match(text) is { Success: true } assignment)
                settings.Set(SettingPath.Of(assignment.Groups[1].Value), ValueOf(assignment.Groups[2].Value));
            else if (text.Contains('=', StringComparison.Ordinal))
                settings = (SettingTree)SettingReferences.Merge(
                    [HoconReader.Read(SettingsFile.WithLineFeeds(text), SettingOrigin.Override, problems), settings])!;
            else
                problems.Add(null, $"'{text}' is not of the form key=value", new SettingOrigin(SettingOrigin.Override));
        }

        return settings;
    }

    // Text that is not valid HOCON is taken literally, because the shell has already removed its quotes.
    private static SettingValue ValueOf(string text) => HoconReader.ReadValue(text, SettingOrigin.Override) switch
    {
        SettingText read => read with { IsFromShell = true, Origin = new SettingOrigin(SettingOrigin.Override) },
        { } read => read,
        null => new SettingText(ShellText.Of(text), new SettingOrigin(SettingOrigin.Override)) { IsFromShell = true },
    };

    private static SettingTree ReadReference()
    {
        using var reader = new StreamReader(typeof(NodeSettings).Assembly.GetManifestResourceStream("AkkaKv.Node.akkakv.conf")!);
        var problems = new SettingProblems();
        var reference = HoconReader.Read(SettingsFile.WithLineFeeds(reader.ReadToEnd()), EffectiveSetting.Reference, problems);
        problems.ThrowIfAny();
        return reference;
    }

    /// <summary>A single-line assignment to a key that has no quoted names.</summary>
    [GeneratedRegex(@"^\s*([\w-]+(?:\.[\w-]+)*)\s*=([^\r\n]*)\s*$")]
    private static partial Regex Assignment();
}
