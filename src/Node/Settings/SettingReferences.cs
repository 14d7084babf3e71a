using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace AkkaKv.Node;

/// <summary>
/// Replaces references by their values. <c>${NAME}</c> takes the setting of that name: first from the same source, then from the others, the strongest
/// first. If no source has it, it takes the environment variable of that name.
/// </summary>
/// <remarks>
/// A reference to the setting that it belongs to takes the earlier value: <c>a = 1</c>, then <c>a = ${a}2</c>. Lightbend's HOCON asks all sources together.
/// Here the own one comes first, because the released parser knew no other, and a data directory must not move when a stronger source sets the node's name.
/// </remarks>
internal sealed class SettingReferences
{
    /// <summary>The limit for the values that references lead to. References to references can make any number of them out of a few lines.</summary>
    private const int MostWork = 100_000;

    /// <summary>A text that is joined from parts counts once for each of these characters.</summary>
    private const int LettersOfWork = 64;

    /// <summary>The limit for references that lead to each other.</summary>
    private const int MostSteps = 64;

    private readonly IReadOnlyList<SettingTree> _sources;
    private readonly IReadOnlyDictionary<string, string> _environment;
    private readonly SettingProblems _problems;

    /// <summary>The value being resolved for each setting. A self-reference inside that value sees only earlier values.</summary>
    private readonly Dictionary<(int Source, string Key), SettingValue> _resolving = [];

    /// <summary>The references being followed. A lookup must not pass through them again.</summary>
    private readonly HashSet<SettingValue> _following = new(ReferenceEqualityComparer.Instance);

    private int _steps;
    private int _work;

    /// <summary>Creates the resolver for the sources of settings, the strongest first.</summary>
    public SettingReferences(IReadOnlyList<SettingTree> sources, IReadOnlyDictionary<string, string> environment, SettingProblems problems)
    {
        _sources = sources;
        _environment = environment;
        _problems = problems;
    }

    /// <summary>Returns the settings of one source without references.</summary>
    public SettingTree Resolve(int source) => (SettingTree)ValueOf(_sources[source], source, [])!;

    /// <summary>Merges values of the same name, the strongest first. A section is merged with weaker ones up to the first value that is none.</summary>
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
        foreach (var name in sections.AsEnumerable().Reverse().SelectMany(section => section.Fields).Select(field => field.Key).Distinct().ToList())
            merged.Add(name, Merge(sections.Select(section => section.ValuesOf(name) is [.., var last] ? last : null))!);
        return merged;
    }

    private SettingValue? ValueOf(SettingValue value, int source, ImmutableArray<string> path)
    {
        if (_steps > 0 && IsTooMuch(1, value.Origin)) return null;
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
        if (_steps == MostSteps)
        {
            Fail(path, $"refers to {key}, which refers to others without end", reference.Origin);
            return null;
        }

        if (reference.Path.IsEmpty)
        {
            _problems.AddConsequence(SettingPath.KeyOf(path));
            return null;
        }

        _steps++;
        var isOutermost = _following.Add(reference);
        // A setting that refers to itself means what is weaker than it.
        var others = Enumerable.Range(0, _sources.Count).Where(other => other != source && (other > source || !_resolving.ContainsKey((source, key))));
        var found = Merge(others.Prepend(source).Select(each => Find(each, reference.Path)));
        if (isOutermost) _following.Remove(reference);
        _steps--;
        found ??= OfEnvironment(reference, key);
        if (found is null && !reference.IsOptional) FailToFind(reference, key, path);
        return found is SettingText text ? text with { Origin = reference.Origin } : found;
    }

    private void FailToFind(SettingReference reference, string key, ImmutableArray<string> path)
    {
        // One message is enough for all that follows from it.
        if (_work > MostWork || _problems.Has(key))
            _problems.AddConsequence(SettingPath.KeyOf(path));
        else if (_resolving.Keys.Any(place => place.Key == key))
            Fail(path, $"refers to {key}, which itself needs this value", reference.Origin);
        else
            Fail(path, $"refers to {key}, which is neither a setting nor an environment variable of this process; write ${{?{key}}} if it may be missing", reference.Origin);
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
                if (IsTooMuch(1, part.Origin)) yield break;
                var resolved = part is SettingReference ? ResolvePart(value, part, source, path) : part;
                if (resolved is SettingTree section) yield return section;
                else if (resolved is not null) yield break;
            }
        }
    }

    private SettingValue? OfEnvironment(SettingReference reference, string name)
    {
        if (reference.IsList)
        {
            var items = Enumerable.Range(0, int.MaxValue).Select(number => _environment.GetValueOrDefault(string.Create(CultureInfo.InvariantCulture, $"{name}_{number}")))
                .TakeWhile(value => value is not null).Select(value => (SettingValue)new SettingText(ShellText.Of(value!), reference.Origin)).ToImmutableArray();
            return items.IsEmpty ? null : new SettingList(items, reference.Origin);
        }

        // An empty variable is the only way in which many containers can omit one.
        return _environment.TryGetValue(name, out var text) && (ShellText.Of(text) is { Length: > 0 } || !reference.IsOptional)
            ? new SettingText(ShellText.Of(text), reference.Origin) { IsFromShell = true }
            : null;
    }

    private SettingValue? Join(SettingJoin join, ImmutableArray<SettingValue?> parts, ImmutableArray<string> path)
    {
        var present = parts.OfType<SettingValue>().ToList();
        // Blanks around sections and lists have no meaning, nor do those around references without a value.
        var meant = present.Where(part => part is not SettingText text || !string.IsNullOrWhiteSpace(text.Text)).ToList();
        if (meant.Count == 0) return present.Count == parts.Length ? new SettingText("", join.Origin) : null;
        if (meant.TrueForAll(part => part is SettingTree)) return Merge(meant.AsEnumerable().Reverse());
        if (meant.TrueForAll(part => part is SettingList)) return new SettingList([.. meant.Cast<SettingList>().SelectMany(list => list.Items)], join.Origin);
        if (!meant.TrueForAll(part => part is SettingText))
        {
            Fail(path, "joins a text with a list or a section", join.Origin);
            return null;
        }

        var text = new StringBuilder();
        foreach (var part in present.Cast<SettingText>())
        {
            if (IsTooMuch(part.Text.Length / LettersOfWork, join.Origin)) return null;
            text.Append(part.Text);
        }

        return new SettingText(text.ToString(), join.Origin);
    }

    private bool IsTooMuch(int work, SettingOrigin origin)
    {
        if (_work > MostWork) return true;
        _work += work;
        if (_work > MostWork) _problems.AddStructural("References lead to too many values here", origin);
        return _work > MostWork;
    }

    private void Fail(ImmutableArray<string> path, string what, SettingOrigin origin) =>
        _problems.Add(SettingPath.KeyOf(path), $"{SettingPath.KeyOf(path)} {what}", origin);
}
