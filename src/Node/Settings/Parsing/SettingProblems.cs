using System.Collections.Immutable;

namespace AkkaKv.Node;

/// <summary>An invalid setting, or a warning about a setting that has no effect or a surprising one.</summary>
/// <param name="Key">The setting's key; null if the problem does not concern a single setting.</param>
/// <param name="Message">The problem and its fix. Starts with the key, if any, and has no final period.</param>
/// <param name="Origin">Where the setting was written.</param>
internal sealed record SettingProblem(string? Key, string Message, SettingOrigin Origin)
{
    /// <inheritdoc/>
    public override string ToString()
    {
        var hasOrigin = Origin.Source != EffectiveSetting.Reference && !Message.StartsWith(Origin.Source, StringComparison.Ordinal);
        var text = $"{Message}{(hasOrigin ? $" ({Origin})" : "")}{(Message.EndsWith('?') ? "" : ".")}";
        return SecretText.Of(text).ReplaceLineEndings("\\n");
    }
}

/// <summary>Collects errors and warnings so that they can all be reported at once.</summary>
internal sealed class SettingProblems
{
    /// <summary>The maximum number of errors in one message. The wrong kind of file can have an error on every line.</summary>
    public const int MaximumShown = 30;

    /// <summary>The maximum number of errors retained. The same limit applies to warnings.</summary>
    private const int MaximumKept = 1000;

    private readonly HashSet<SettingProblem> _errors = [];
    private readonly HashSet<SettingProblem> _warnings = [];
    private readonly HashSet<string> _keys = new(StringComparer.Ordinal);
    private readonly HashSet<string> _misspelled = new(StringComparer.Ordinal);

    /// <summary>The number of errors.</summary>
    public int Count { get; private set; }

    /// <summary>The warnings, in the order of the sources.</summary>
    public ImmutableArray<string> Warnings => [.. _warnings.Select(warning => warning.ToString())];

    /// <summary>True if braces or quotes are unbalanced. The remaining keys are then unreliable, so they are not validated.</summary>
    public bool HasStructural { get; private set; }

    /// <summary>True if a setting or an enclosing section already has an error, which makes further checks pointless.</summary>
    public bool Has(string key)
    {
        for (var end = key.Length; end > 0; end = key.LastIndexOf('.', end - 1))
        {
            if (_keys.Contains(key[..end])) return true;
        }

        return false;
    }

    /// <summary>Adds an error.</summary>
    public void Add(string? key, string message, SettingOrigin origin)
    {
        if (key is not null) _keys.Add(key);
        if (_errors.Count == MaximumKept || _errors.Add(new SettingProblem(key, message, origin))) Count++;
    }

    /// <summary>Marks a setting as invalid because of an error in another one, without reporting a second error.</summary>
    public void AddConsequence(string key) => _keys.Add(key);

    /// <summary>Records that an unknown key is probably a typo of this setting.</summary>
    public void AddMisspelled(string key) => _misspelled.Add(key);

    /// <summary>True if an unknown key is probably a typo of this setting, which is then not reported as missing.</summary>
    public bool IsMisspelled(string key) => _misspelled.Contains(key);

    /// <summary>Adds an error for unbalanced braces or quotes.</summary>
    public void AddStructural(string message, SettingOrigin origin)
    {
        HasStructural = true;
        Add(null, message, origin);
    }

    /// <summary>Adds a warning.</summary>
    public void Warn(string? key, string message, SettingOrigin origin)
    {
        if (_warnings.Count < MaximumKept) _warnings.Add(new SettingProblem(key, message, origin));
    }

    /// <summary>Throws a <see cref="SettingsException"/> that lists all errors, one per line, ordered by source and line number.</summary>
    public void ThrowIfAny()
    {
        if (Count == 0) return;
        var sources = _errors.Select(error => error.Origin.Source).Distinct()
            .OrderBy(source => source == EffectiveSetting.Reference).ToList();
        var errors = _errors.OrderBy(error => sources.IndexOf(error.Origin.Source)).ThenBy(error => error.Origin.Line).ToList();
        var lines = errors.Take(MaximumShown).Select(error => error.ToString());
        if (Count > MaximumShown) lines = lines.Append($"There are {Count - MaximumShown} more errors.");
        throw new SettingsException(string.Join('\n', lines)) { Key = errors[0].Key };
    }
}
