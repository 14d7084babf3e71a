using System.Text.Json;

namespace AkkaKv.Protocol;

/// <summary>Applies the difference between two JSON values to a stored document: a three-way merge.</summary>
/// <remarks>
/// <c>before</c> and <c>after</c> are the application's value as its serializer writes it, before and after the update function. Both lack
/// the members that the type does not know, so their difference leaves those alone.
/// </remarks>
internal sealed class DocumentPatch
{
    private readonly StoredObjects _objects;

    private DocumentPatch(StoredObjects objects) => _objects = objects;

    /// <summary>Returns <paramref name="stored"/> itself if nothing has changed.</summary>
    public static JsonTree Apply(JsonTree stored, JsonTree? before, JsonTree after, JsonShape shape) =>
        new DocumentPatch(new StoredObjects(stored, before)).ApplyToValue(stored, before, after, shape);

    /// <summary>The document without the members that the type skips.</summary>
    public static JsonTree KnownPartOf(JsonTree stored, JsonShape shape) => stored.Kind switch
    {
        JsonValueKind.Object => JsonTree.ObjectOf(stored.Members.Where(member => shape.Reads(member.Name))
            .Select(member => member with { Value = KnownPartOf(member.Value, shape.Member(member.Name)) })),
        JsonValueKind.Array => JsonTree.ArrayOf(stored.Items.Select(item => KnownPartOf(item, shape.Item))),
        _ => stored,
    };

    private JsonTree ApplyToValue(JsonTree stored, JsonTree? before, JsonTree after, JsonShape shape)
    {
        if (before?.Origin != after.Origin && _objects.Find(after) is { } moved) (stored, before) = moved;
        if (after.IsEquivalentTo(before)) return stored;
        if (stored.Kind != after.Kind) return Added(after, shape);
        before ??= KnownPartOf(stored, shape);
        return after.Kind switch
        {
            JsonValueKind.Object => ApplyToObject(stored, before, after, shape),
            JsonValueKind.Array => ApplyToArray(stored, before, after, shape.Item),
            _ => after,
        };
    }

    /// <summary>A value in a new place. The objects that were moved into it bring their unknown members along.</summary>
    private JsonTree Added(JsonTree after, JsonShape shape)
    {
        if (_objects.Find(after) is var (stored, before)) return ApplyToValue(stored, before, after, shape);
        return after.Kind switch
        {
            JsonValueKind.Object => JsonTree.ObjectOf(after.Members.Select(member => Added(member, shape))),
            JsonValueKind.Array => JsonTree.ArrayOf(after.Items.Select(item => Added(item, shape.Item))),
            _ => after,
        };
    }

    private JsonMember Added(JsonMember member, JsonShape owner) => member with { Value = Added(member.Value, owner.Member(member.Name)) };

    private JsonTree ApplyToObject(JsonTree stored, JsonTree before, JsonTree after, JsonShape shape)
    {
        if (!shape.IsObject || shape.Contract!.Options.PropertyNameCaseInsensitive) stored = MatchInAnyCase(stored, before, after);
        var members = new List<JsonMember>();
        foreach (var member in stored.Members)
        {
            var old = before[member.Name];
            // A dictionary has no unknown keys. One that it writes in another notation is added below.
            var isUnknown = old is null && !shape.IsDictionary;
            if (after[member.Name] is { } value)
                members.Add(member with { Value = ApplyToValue(member.Value, old, value, shape.Member(member.Name)) });
            else if (isUnknown) members.Add(member);
        }

        var added = after.Members.Where(member => stored[member.Name] is null)
            .Where(member => shape.IsDictionary || !member.Value.IsEquivalentTo(before[member.Name]))
            .Select(member => Added(member, shape))
            .ToLookup(member => shape.IsMetadata(member.Name));
        return JsonTree.ObjectOf([.. added[true], .. members, .. added[false]]);
    }

    /// <summary>Recognizes the names that a converter, a key policy or a custom serializer writes in another case.</summary>
    private static JsonTree MatchInAnyCase(JsonTree stored, JsonTree before, JsonTree after)
    {
        var unmatched = new HashSet<string>(
            before.Members.Concat(after.Members).Select(member => member.Name).Where(name => stored[name] is null),
            StringComparer.OrdinalIgnoreCase);
        var members = new List<JsonMember>();
        foreach (var member in stored.Members)
        {
            if (before[member.Name] is null && after[member.Name] is null && unmatched.TryGetValue(member.Name, out var name))
            {
                unmatched.Remove(name);
                members.Add(member with { Name = name });
            }
            else
            {
                members.Add(member);
            }
        }

        return JsonTree.ObjectOf(members);
    }

    private JsonTree ApplyToArray(JsonTree stored, JsonTree before, JsonTree after, JsonShape itemShape)
    {
        // A set may have reordered the stored items.
        var storedIndexes = ItemPairing.Pair(stored.Items, before.Items, (_, _) => true);
        var beforeIndexes = ItemPairing.Pair(before.Items, after.Items, (old, index) =>
            storedIndexes[old] is not { } source || !IsReplaced(stored.Items[source], before.Items[old], after.Items[index]));
        return JsonTree.ArrayOf(after.Items.Select((item, index) => beforeIndexes[index] is { } old && storedIndexes[old] is { } source
            ? ApplyToItem(stored.Items[source], before.Items[old], item, itemShape)
            : Added(item, itemShape)));
    }

    private JsonTree ApplyToItem(JsonTree stored, JsonTree before, JsonTree after, JsonShape shape)
    {
        var isAmbiguous = MayBeAnotherItem(before, after) && !KnownPartOf(stored, shape).IsEquivalentTo(stored);
        if (!isAmbiguous) return ApplyToValue(stored, before, after, shape);
        throw new NotSupportedException(
            $"A stored array item has members that {shape.Contract!.Type} lacks, and the update does not show whether it was edited or "
            + "replaced. Nothing was changed. Give that type an Id or a [JsonExtensionData] property, or remove and add the items in two "
            + "updates.");
    }

    /// <summary>True for another object that has neither an ID nor a string in common with the earlier one.</summary>
    private static bool MayBeAnotherItem(JsonTree before, JsonTree after)
    {
        if (before.Origin is null || before.Origin == after.Origin) return false;
        var names = before.Members.Where(member => !member.Value.IsDefault)
            .Where(member => member.Value.Kind == JsonValueKind.String || ItemPairing.IsNamedLikeAnId(member.Name)).ToList();
        return names.Count > 0 && !names.Exists(member => member.Value.IsEquivalentTo(after[member.Name]));
    }

    /// <summary>True for a new item, as opposed to an edited one: its ID differs, or its text and all other values do.</summary>
    private static bool IsReplaced(JsonTree stored, JsonTree before, JsonTree after)
    {
        if (before.Origin is not null && after.Origin is not null) return before.Origin != after.Origin;
        var members = before.Members.Where(member => stored[member.Name] is not null && !member.Value.IsDefault).ToList();
        if (members.Find(member => member.Name.TrimStart('_').Equals("id", StringComparison.OrdinalIgnoreCase)) is { } id)
            return !id.Value.IsEquivalentTo(after[id.Name]);
        return members.Count > 1 && members.Exists(member => member.Value.Kind == JsonValueKind.String)
            && ItemPairing.Similarity(JsonTree.ObjectOf(members), after) == 0;
    }
}
