namespace AkkaKv.Node;

/// <summary>The value that a node uses for one key.</summary>
/// <param name="Key">The full key, such as <c>akkakv.http.port</c>.</param>
/// <param name="Value">The value in HOCON; <see cref="Secret"/> if it must not be shown.</param>
/// <param name="From">Where the value was set: <c>reference</c>, a file, an environment variable or <c>--set</c>.</param>
/// <param name="Default">The default of the reference configuration; null if the reference does not have the key.</param>
public sealed record EffectiveSetting(string Key, string Value, string From, string? Default)
{
    /// <summary>Replaces a value that must not be shown.</summary>
    public const string Secret = "(set)";

    /// <summary>The value of <see cref="From"/> for a key that was not set.</summary>
    public const string Reference = "reference";

    /// <summary>The line number in the file; null for other sources.</summary>
    public int? Line { get; init; }
}
