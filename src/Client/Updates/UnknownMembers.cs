using System.Text.Json;

namespace AkkaKv.Protocol;

/// <summary>Combines the members of siblings that the application's type, and so its merge function, does not know.</summary>
/// <param name="onConflict">Gets the name of such a member if the siblings differ in it. If it returns, the target's value is kept.</param>
internal sealed class UnknownMembers(Action<string> onConflict)
{
    /// <summary>Adds the source's unknown members to the target. Both are forms of <paramref name="known"/>.</summary>
    public JsonTree Combine(JsonTree target, JsonTree source, JsonTree known)
    {
        if (target.Kind != known.Kind || source.Kind != known.Kind) return target;
        if (known.Kind == JsonValueKind.Array) return CombineItems(target, source, known);
        if (known.Kind != JsonValueKind.Object) return target;
        var common = target.Members
            .Select(member => member with { Value = CombineMember(member, source[member.Name], known[member.Name]) });
        return JsonTree.ObjectOf(common.Concat(source.Members.Where(member => target[member.Name] is null)));
    }

    private JsonTree CombineMember(JsonMember target, JsonTree? source, JsonTree? known)
    {
        if (source is null) return target.Value;
        if (known is not null) return Combine(target.Value, source, known);
        if (target.Value.Kind == JsonValueKind.Object && source.Kind == JsonValueKind.Object)
            return Combine(target.Value, source, JsonTree.ObjectOf([]));
        if (!target.Value.IsEquivalentTo(source)) onConflict(target.StoredName);
        return target.Value;
    }

    private JsonTree CombineItems(JsonTree target, JsonTree source, JsonTree known)
    {
        var knownIndexes = ItemPairing.Pair(known.Items, target.Items, (_, _) => true);
        var sourceIndexes = ItemPairing.Pair(source.Items, known.Items, (_, _) => true);
        return JsonTree.ArrayOf(target.Items.Select((item, index) => knownIndexes[index] is { } place && sourceIndexes[place] is { } other
            ? Combine(item, source.Items[other], known.Items[place])
            : item));
    }
}
