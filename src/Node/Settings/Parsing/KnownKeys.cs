using System.Collections.Immutable;

namespace AkkaKv.Node;

/// <summary>Rejects unknown keys and suggests the closest known ones.</summary>
internal sealed class KnownKeys
{
    private const string Own = "akkakv";

    private static readonly string[] Roots = [Own, "akka"];

    /// <summary>The maximum edit distance at which an unknown root counts as a typo of a known one.</summary>
    private const int TypoDistance = 2;

    /// <summary>Longer keys get no suggestion.</summary>
    private const int MaximumComparedLength = 100;

    private const int MaximumSuggestions = 3;

    private readonly SettingTree _reference;
    private readonly ImmutableSortedSet<string> _keys;

    /// <summary>Takes the known keys from the reference configuration.</summary>
    public KnownKeys(SettingTree reference)
    {
        _reference = reference;
        _keys = [.. reference.Leaves().Where(leaf => leaf.Path[0] == Own).Select(leaf => SettingPath.KeyOf(leaf.Path))];
    }

    /// <summary>All keys under <c>akkakv</c>.</summary>
    public IEnumerable<string> All => _keys;

    /// <summary>
    /// Removes unknown keys under <c>akkakv</c> and roots that look like a typo of <c>akkakv</c> or <c>akka</c>, and reports an error for
    /// each. Other roots are kept, because the file may also configure the host application.
    /// </summary>
    /// <param name="settings">The settings of one source, with substitutions resolved.</param>
    /// <param name="problems">Collects errors and warnings.</param>
    public SettingTree Check(SettingTree settings, SettingProblems problems)
    {
        var known = new SettingTree(settings.Origin);
        foreach (var (root, values) in settings.Fields)
        {
            if (root == Own) continue;
            var nearest = Roots.MinBy(candidate => EditDistance.Between(candidate, root))!;
            if (Roots.Contains(root) || root.Length > MaximumComparedLength || EditDistance.Between(nearest, root) > TypoDistance)
                known.Add(root, values[^1]);
            else
                problems.Add(root, $"{root} is not a known setting; did you mean {nearest}?", values[^1].Origin);
        }

        foreach (var (path, value) in settings.Leaves())
        {
            var key = SettingPath.KeyOf(path);
            if (path[0] != Own) CheckMissingRoot(key, value, problems);
            else if (_keys.Contains(key)) known.Set(path, value);
            else if (_reference.Find(path) is SettingTree section)
                problems.Add(key, $"{key} is a section, not a single setting; {Example(key, path, section)}", value.Origin);
            else problems.Add(key, $"{key} is not a known setting{Suggestion(key, settings, problems)}", value.Origin);
        }

        return known;
    }

    // Catches a key that is missing the akkakv prefix.
    private void CheckMissingRoot(string key, SettingValue value, SettingProblems problems)
    {
        if (!_keys.Contains($"{Own}.{key}")) return;
        var message = $"{key} has no effect; did you mean {Own}.{key}?";
        // A file may contain other programs' settings, but a command-line override is always intended for the node.
        if (value.Origin.Source == SettingOrigin.Override) problems.Add(key, message, value.Origin);
        else problems.Warn(key, message, value.Origin);
    }

    private static string Example(string key, ImmutableArray<string> path, SettingTree section) =>
        $"put its settings in braces, {key} {{ ... }}, "
        + $"or use their full names, as in {SettingPath.KeyOf(path.AddRange(section.Leaves().First().Path))}";

    private string Suggestion(string key, SettingTree settings, SettingProblems problems)
    {
        // Bound the work, because the input may not be a configuration file at all.
        if (key.Length > MaximumComparedLength || problems.Count > SettingProblems.MaximumShown) return "";
        var written = key.Replace('_', '-').ToLowerInvariant();
        var ranked = _keys
            .Select(known => (Key: known, Distance: DistanceOf(known, written), Shared: written.AsSpan().CommonPrefixLength(known)))
            .OrderBy(known => known.Distance).ThenByDescending(known => known.Shared).ToList();
        if (ranked[0].Distance > Math.Max(TypoDistance, (key.Length - 4) / 3)) return "; `akkakv config --all` lists all keys";
        var nearest = ranked
            .TakeWhile(known => known.Distance == ranked[0].Distance
                && (HasSameFinalName(known.Key, written) || known.Shared == ranked[0].Shared))
            .Select(known => known.Key).Take(MaximumSuggestions).ToList();
        // Do not also report the intended key as missing.
        if (settings.Find(SettingPath.Of(nearest[0])) is null) problems.AddMisspelled(nearest[0]);
        return $"; did you mean {string.Join(" or ", nearest)}?";
    }

    // The same final name in another section is a better match than a different name in the same section.
    private static int DistanceOf(string known, string key) =>
        HasSameFinalName(known, key) ? Math.Min(EditDistance.Between(known, key), TypoDistance) : EditDistance.Between(known, key);

    private static bool HasSameFinalName(string known, string key) =>
        known.AsSpan(known.LastIndexOf('.')).SequenceEqual(key.AsSpan(key.LastIndexOf('.')));
}
