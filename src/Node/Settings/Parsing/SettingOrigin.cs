namespace AkkaKv.Node;

/// <summary>Where a setting was written.</summary>
/// <param name="Source">
/// A file, an environment variable, <see cref="Override"/>, <see cref="Text"/> or <see cref="EffectiveSetting.Reference"/>.
/// </param>
/// <param name="Line">The 1-based line number; 0 for a source without lines.</param>
internal readonly record struct SettingOrigin(string Source, int Line = 0)
{
    /// <summary>The source of settings from the command line.</summary>
    public const string Override = "--set";

    /// <summary>The source of settings that a program passes as text.</summary>
    public const string Text = "text";

    /// <summary>The line in a file or text; null for other sources.</summary>
    public int? TextLine => Line > 0 && Source is not (Override or EffectiveSetting.Reference) ? Line : null;

    /// <summary>Formats the location as <c>node.conf:6</c>, which many terminals and editors can open.</summary>
    public override string ToString() => TextLine is not { } line ? Source : Source == Text ? $"line {line}" : $"{Source}:{line}";
}
