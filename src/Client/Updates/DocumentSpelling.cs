using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace AkkaKv.Protocol;

/// <summary>Spells the names that an update adds like those in the stored document, so that indexes and other programs find them.</summary>
internal sealed class DocumentSpelling
{
    /// <summary>The first one that fits as many names as any other is used.</summary>
    private static readonly Func<string, string>[] Conventions =
    [
        name => name,
        JsonNamingPolicy.CamelCase.ConvertName,
        JsonNamingPolicy.SnakeCaseLower.ConvertName,
        JsonNamingPolicy.KebabCaseLower.ConvertName,
        name => name.Length == 0 ? name : char.ToUpperInvariant(name[0]) + name[1..],
        JsonNamingPolicy.SnakeCaseUpper.ConvertName,
    ];

    private readonly Dictionary<JsonPropertyInfo, string> _spellings = [];
    private readonly Func<string, string> _convention;

    /// <summary>Learns the spelling from stored documents, of which the first takes precedence.</summary>
    public DocumentSpelling(IEnumerable<JsonTree> documents, JsonShape shape)
    {
        foreach (var document in documents) Learn(document, shape);
        var examples = _spellings.Where(example => !HasFixedName(example.Key)).ToList();
        _convention = Conventions.MaxBy(convert => examples.Count(example => convert(example.Key.Name) == example.Value))!;
    }

    /// <summary>Sets the stored names of a value that the serializer has written.</summary>
    public JsonTree Apply(JsonTree value, JsonShape shape) => value.Kind switch
    {
        JsonValueKind.Object => JsonTree.ObjectOf(value.Members.Select(member =>
            new JsonMember(member.Name, Spell(member.Name, shape), Apply(member.Value, shape.Member(member.Name))))),
        JsonValueKind.Array => JsonTree.ArrayOf(value.Items.Select(item => Apply(item, shape.Item))),
        _ => value,
    };

    private void Learn(JsonTree value, JsonShape shape)
    {
        if (shape.Contract is null) return;
        foreach (var item in value.Items) Learn(item, shape.Item);
        foreach (var member in value.Members)
        {
            if (shape.PropertyOf(member.Name) is { } property) _spellings.TryAdd(property, member.StoredName);
            Learn(member.Value, shape.Member(member.Name));
        }
    }

    private string Spell(string name, JsonShape shape)
    {
        if (shape.PropertyOf(name) is not { } property) return name;
        if (_spellings.TryGetValue(property, out var known)) return known;
        var converted = _convention(name);
        var readers = shape.Properties.Select(other => other.Name).Where(other => MemberNames.Fold(other) == MemberNames.Fold(converted));
        var readsBack = readers.Distinct().SequenceEqual([name]);
        _spellings[property] = readsBack && !HasFixedName(property) ? converted : name;
        return _spellings[property];
    }

    private static bool HasFixedName(JsonPropertyInfo property) =>
        property.AttributeProvider?.IsDefined(typeof(JsonPropertyNameAttribute), inherit: false) == true;
}
