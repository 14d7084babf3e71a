using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace AkkaKv.Node;

/// <summary>
/// Resolves HOCON substitutions. <c>${NAME}</c> is looked up in the same source first, then in the other sources in order of precedence,
/// and finally in the environment.
/// </summary>
/// <remarks>
/// A self-reference resolves to the previous value: <c>a = 1</c>, then <c>a = ${a}2</c>. Lightbend's HOCON resolves against all sources
/// merged. Here the same source comes first, for compatibility with earlier releases: a data directory derived from the node name must not
/// move when a higher-precedence source overrides that name.
/// </remarks>
internal sealed class SettingReferences
{
    /// <summary>Bounds the total work, because a few lines of nested substitutions can expand exponentially.</summary>
    private const int MaximumWork = 100_000;

    /// <summary>Concatenating this many characters counts as one unit of work.</summary>
    private const int CharactersPerWorkUnit = 64;

    /// <summary>The maximum length of a substitution chain.</summary>
    private const int MaximumChainLength = 64;

    private readonly IReadOnlyList<SettingTree> _sources;
    private readonly IReadOnlyDictionary<string, string> _environment;
    private readonly SettingProblems _problems;

    /// <summary>The value being resolved for each setting. A self-reference inside that value sees only earlier values.</summary>
    private readonly Dictionary<(int Source, string Key), SettingValue> _resolving = [];

    /// <summary>The references being followed. A lookup must not pass through them again.</summary>
    private readonly HashSet<SettingValue> _following = new(ReferenceEqualityComparer.Instance);

    private int _steps;
    private int _work;

    /// <summary>Creates a resolver. The sources are in order of precedence, highest first.</summary>
    public SettingReferences(IReadOnlyList<SettingTree> sources, IReadOnlyDictionary<string, string> environment, SettingProblems problems)
    {
        _sources = sources;
        _environment = environment;
        _problems = problems;
    }

    /// <summary>Returns one source's settings with all substitutions resolved.</summary>
    public SettingTree Resolve(int source) => (SettingTree)ValueOf(_sources[source], source, [])!;

    /// <summary>
    /// Merges the values of one key, highest precedence first. Sections merge until the first value that is not a section.
    /// </summary>
    public static SettingValue? Merge(IEnumerable<SettingValue?> values)
    {
        var sections = new List<SettingTree>();
        foreach (var value in values)
        {
            if (value is SettingTree section) sections.Add(section);
            else if (value is not null && sections.Count == 0) return value;
            else if (value is not null) break;
        }

        if (sections.Count < 2) return sections.FirstOrDefault();
        var merged = new SettingTree(sections[0].Origin);
        var names = sections.AsEnumerable().Reverse().SelectMany(section => section.Fields).Select(field => field.Key).Distinct().ToList();
        foreach (var name in names)
            merged.Add(name, Merge(sections.Select(section => section.ValuesOf(name) is [.., var last] ? last : null))!);
        return merged;
    }

    private SettingValue? ValueOf(SettingValue value, int source, ImmutableArray<string> path)
    {
        if (_steps > 0 && ExceedsWorkLimit(1, value.Origin)) return null;
        switch (value)
        {
            case SettingTree section:
                var resolved = new SettingTree(section.Origin);
                foreach (var (name, values) in section.Fields)
                {
                    if (LatestOf(values, source, path.Add(name)) is { } latest) resolved.Add(name, latest);
                }

                return resolved;
            case SettingList list:
                return list with { Items = [.. list.Items.Select(item => ValueOf(item, source, path)).OfType<SettingValue>()] };
            case SettingReference reference:
                return Follow(reference, source, path);
            case SettingJoin join:
                return Join(join, [.. join.Parts.Select(part => ValueOf(part, source, path))], path);
            default:
                return value;
        }
    }

    // Resolves a setting from the values assigned to it, oldest first.
    private SettingValue? LatestOf(IEnumerable<SettingValue> values, int source, ImmutableArray<string> path) =>
        Merge(values.Reverse().Select(value => ResolvePart(value, value, source, path)));

    // Resolves an assigned value, or one part of it if it is a concatenation.
    private SettingValue? ResolvePart(SettingValue assigned, SettingValue part, int source, ImmutableArray<string> path)
    {
        if (part is SettingText) return part;
        var place = (source, SettingPath.KeyOf(path));
        var outer = _resolving.GetValueOrDefault(place);
        _resolving[place] = assigned;
        var found = ValueOf(part, source, path);
        if (outer is null) _resolving.Remove(place);
        else _resolving[place] = outer;
        return found;
    }

    private SettingValue? Follow(SettingReference reference, int source, ImmutableArray<string> path)
    {
        var key = SettingPath.KeyOf(reference.Path);
        if (_steps == MaximumChainLength)
        {
            Fail(path, $"refers to {key} through a chain of more than {MaximumChainLength} substitutions", reference.Origin);
            return null;
        }

        if (reference.Path.IsEmpty)
        {
            _problems.AddConsequence(SettingPath.KeyOf(path));
            return null;
        }

        _steps++;
        var isOutermost = _following.Add(reference);
        // A self-reference sees only lower-precedence sources.
        var others = Enumerable.Range(0, _sources.Count)
            .Where(other => other != source && (other > source || !_resolving.ContainsKey((source, key))));
        var found = Merge(others.Prepend(source).Select(each => Find(each, reference.Path)));
        if (isOutermost) _following.Remove(reference);
        _steps--;
        found ??= FromEnvironment(reference, key);
        if (found is null && !reference.IsOptional) FailToFind(reference, key, path);
        return found is SettingText text ? text with { Origin = reference.Origin } : found;
    }

    private void FailToFind(SettingReference reference, string key, ImmutableArray<string> path)
    {
        // Report only the root cause.
        if (_work > MaximumWork || _problems.Has(key))
            _problems.AddConsequence(SettingPath.KeyOf(path));
        else if (_resolving.Keys.Any(place => place.Key == key))
            Fail(path, $"refers to {key}, which creates a circular reference", reference.Origin);
        else
            Fail(path, $"refers to {key}, which is not a setting or environment variable; use ${{?{key}}} if optional", reference.Origin);
    }

    // Finds a setting in a source without resolving the sections around it, which may contain the reference being followed.
    private SettingValue? Find(int source, ImmutableArray<string> path)
    {
        var values = _sources[source].ValuesOf(path[0]);
        for (var depth = 1; depth < path.Length; depth++)
            values = [.. SectionsOf(values, source, path[..depth]).Reverse().SelectMany(section => section.ValuesOf(path[depth]))];
        var current = _resolving.GetValueOrDefault((source, SettingPath.KeyOf(path)));
        return LatestOf(values.TakeWhile(value => !ReferenceEquals(value, current)), source, path);
    }

    // The sections that merge into one setting, newest first. Any other kind of value hides the sections before it.
    private IEnumerable<SettingTree> SectionsOf(IEnumerable<SettingValue> values, int source, ImmutableArray<string> path)
    {
        foreach (var value in values.Reverse())
        {
            IEnumerable<SettingValue> parts = value is SettingJoin join
                ? join.Parts.Where(part => part is not SettingText text || !string.IsNullOrWhiteSpace(text.Text))
                : [value];
            foreach (var part in parts.Reverse().Where(part => !_following.Contains(part)))
            {
                if (ExceedsWorkLimit(1, part.Origin)) yield break;
                var resolved = part is SettingReference ? ResolvePart(value, part, source, path) : part;
                if (resolved is SettingTree section) yield return section;
                else if (resolved is not null) yield break;
            }
        }
    }

    private SettingValue? FromEnvironment(SettingReference reference, string name)
    {
        if (reference.IsList)
        {
            var items = Enumerable.Range(0, int.MaxValue)
                .Select(number => _environment.GetValueOrDefault(string.Create(CultureInfo.InvariantCulture, $"{name}_{number}")))
                .TakeWhile(value => value is not null)
                .Select(value => (SettingValue)new SettingText(ShellText.Of(value!), reference.Origin))
                .ToImmutableArray();
            return items.IsEmpty ? null : new SettingList(items, reference.Origin);
        }

        // An optional substitution treats an empty variable as unset, because container definitions often cannot omit a variable.
        return _environment.TryGetValue(name, out var text) && (ShellText.Of(text) is { Length: > 0 } || !reference.IsOptional)
            ? new SettingText(ShellText.Of(text), reference.Origin) { IsFromShell = true }
            : null;
    }

    private SettingValue? Join(SettingJoin join, ImmutableArray<SettingValue?> parts, ImmutableArray<string> path)
    {
        var present = parts.OfType<SettingValue>().ToList();
        // Whitespace around sections, lists and undefined substitutions is not significant.
        var significant = present.Where(part => part is not SettingText text || !string.IsNullOrWhiteSpace(text.Text)).ToList();
        if (significant.Count == 0) return present.Count == parts.Length ? new SettingText("", join.Origin) : null;
        if (significant.TrueForAll(part => part is SettingTree)) return Merge(significant.AsEnumerable().Reverse());
        if (significant.TrueForAll(part => part is SettingList))
            return new SettingList([.. significant.Cast<SettingList>().SelectMany(list => list.Items)], join.Origin);
        if (!significant.TrueForAll(part => part is SettingText))
        {
            Fail(path, "concatenates a string with a list or a section", join.Origin);
            return null;
        }

        var text = new StringBuilder();
        foreach (var part in present.Cast<SettingText>())
        {
            if (ExceedsWorkLimit(part.Text.Length / CharactersPerWorkUnit, join.Origin)) return null;
            text.Append(part.Text);
        }

        return new SettingText(text.ToString(), join.Origin);
    }

    private bool ExceedsWorkLimit(int work, SettingOrigin origin)
    {
        if (_work > MaximumWork) return true;
        _work += work;
        if (_work > MaximumWork) _problems.AddStructural("Substitutions expand to too many values", origin);
        return _work > MaximumWork;
    }

    private void Fail(ImmutableArray<string> path, string what, SettingOrigin origin) =>
        _problems.Add(SettingPath.KeyOf(path), $"{SettingPath.KeyOf(path)} {what}", origin);
}
