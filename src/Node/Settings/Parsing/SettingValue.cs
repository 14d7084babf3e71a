using System.Collections.Immutable;

namespace AkkaKv.Node;

/// <summary>A parsed value and its source location.</summary>
internal abstract record SettingValue(SettingOrigin Origin);

/// <summary>A string, number or Boolean. They are all kept as text until they are read.</summary>
internal sealed record SettingText(string Text, SettingOrigin Origin) : SettingValue(Origin)
{
    /// <summary>The text as earlier releases read it: trimmed, even if it was quoted, and empty for <c>null</c>.</summary>
    public string Normalized => Text.Trim() is "null" ? "" : Text.Trim();

    /// <summary>True if the text came from an environment variable or the command line, where lists are comma-separated.</summary>
    public bool IsFromShell { get; init; }
}

/// <summary>A list.</summary>
internal sealed record SettingList(ImmutableArray<SettingValue> Items, SettingOrigin Origin) : SettingValue(Origin);

/// <summary>A substitution, <c>${NAME}</c>: the value of another setting or of an environment variable.</summary>
/// <param name="Path">The path of the other setting.</param>
/// <param name="IsOptional">True for <c>${?NAME}</c>, which is ignored if the name is undefined.</param>
/// <param name="IsList">True for <c>${NAME[]}</c>, which reads the variables <c>NAME_0</c>, <c>NAME_1</c> and so on as a list.</param>
/// <param name="Origin">Where the substitution was written.</param>
internal sealed record SettingReference(ImmutableArray<string> Path, bool IsOptional, bool IsList, SettingOrigin Origin)
    : SettingValue(Origin);

/// <summary>Adjacent values that concatenate into one string, list or section.</summary>
internal sealed record SettingJoin(ImmutableArray<SettingValue> Parts, SettingOrigin Origin) : SettingValue(Origin);

/// <summary>A section: settings by name, in order of first appearance.</summary>
internal sealed record SettingTree(SettingOrigin Origin) : SettingValue(Origin)
{
    private readonly OrderedDictionary<string, List<SettingValue>> _fields = new(StringComparer.Ordinal);

    /// <summary>
    /// The values assigned to each name, oldest first. A name keeps several if a later value contains a substitution, which may turn out to
    /// be undefined or to be a section that merges with the earlier value.
    /// </summary>
    public IEnumerable<KeyValuePair<string, List<SettingValue>>> Fields => _fields;

    /// <summary>The values of a name; empty if it has none.</summary>
    public IReadOnlyList<SettingValue> ValuesOf(string name) => _fields.TryGetValue(name, out var values) ? values : [];

    /// <summary>The latest value under a path; null if there is none. Only for trees without references.</summary>
    public SettingValue? Find(IEnumerable<string> path) =>
        path.Aggregate(
            (SettingValue?)this,
            (value, name) => value is SettingTree tree && tree._fields.TryGetValue(name, out var values) ? values[^1] : null);

    /// <summary>Adds a value, and discards earlier values of the name if the new one is certain to replace them.</summary>
    public void Add(string name, SettingValue value)
    {
        if (!_fields.TryGetValue(name, out var values)) _fields[name] = values = [];
        if (value is SettingText or SettingList || (value is SettingTree && values is [SettingText or SettingList])) values.Clear();
        values.Add(value);
    }

    /// <summary>Returns the named section, and creates it if the name's latest value is not a section.</summary>
    public SettingTree Section(string name, SettingOrigin origin)
    {
        if (ValuesOf(name) is [.., SettingTree last]) return last;
        var section = new SettingTree(origin);
        Add(name, section);
        return section;
    }

    /// <summary>Adds a value under a path.</summary>
    public void Set(IReadOnlyList<string> path, SettingValue value) =>
        path.SkipLast(1).Aggregate(this, (section, name) => section.Section(name, value.Origin)).Add(path[^1], value);

    /// <summary>All values other than sections, with their paths. Only for trees without references.</summary>
    public IEnumerable<(ImmutableArray<string> Path, SettingValue Value)> Leaves() => Leaves([]);

    private IEnumerable<(ImmutableArray<string> Path, SettingValue Value)> Leaves(ImmutableArray<string> above) =>
        _fields.SelectMany(field =>
            field.Value[^1] is SettingTree section ? section.Leaves(above.Add(field.Key)) : [(above.Add(field.Key), field.Value[^1])]);
}
