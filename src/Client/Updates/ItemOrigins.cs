namespace AkkaKv.Protocol;

/// <summary>Traces the array items in an update function's result back to those in its argument, by object identity.</summary>
/// <remarks>
/// An item that was moved or modified is still the same object. A copy, as from a <c>with</c> expression, still refers to the same strings
/// and other objects, which decoding has created for that item alone.
/// </remarks>
internal sealed class ItemOrigins
{
    private readonly List<CollectionItem> _items;

    private ItemOrigins(List<CollectionItem> items) => _items = items;

    public static ItemOrigins None { get; } = new([]);

    /// <summary>Call before the function, which may modify its argument.</summary>
    public static ItemOrigins Of<T>(AkkaKvSerializer serializer, T argument)
    {
        if (argument is null || ValueCodec.IsRaw<T>() || serializer is not JsonValueSerializer json) return None;
        return new ItemOrigins(ItemWalk.ItemsOf(argument, new JsonShape(json.ContractOf<T>()), json: null));
    }

    /// <summary>Sets <see cref="JsonTree.Origin"/> in the JSON of the earlier and the later items.</summary>
    /// <param name="before">The items of a second decoding of the argument.</param>
    /// <param name="after">The items of the result.</param>
    public void Mark(List<CollectionItem> before, List<CollectionItem> after)
    {
        if (before.Count != _items.Count) return;
        var byItem = new Dictionary<object, int>(ReferenceEqualityComparer.Instance);
        var byPart = new Dictionary<object, int>(ReferenceEqualityComparer.Instance);
        for (var origin = 0; origin < _items.Count; origin++)
        {
            before[origin].Json?.Origin = origin;
            byItem[_items[origin].Value] = origin;
            foreach (var part in _items[origin].Parts) byPart[part] = origin;
        }

        // An object that both decodings share is a constant.
        foreach (var part in before.SelectMany(item => item.Parts)) byPart.Remove(part);

        var kept = after.Where(item => byItem.ContainsKey(item.Value)).ToList();
        foreach (var item in kept) item.Json?.Origin = byItem[item.Value];
        var keptOrigins = kept.Select(item => byItem[item.Value]).ToHashSet();
        foreach (var item in after.Where(item => !byItem.ContainsKey(item.Value)))
        {
            var origins = item.Parts.Where(byPart.ContainsKey).Select(part => byPart[part]).Distinct().ToList();
            origins.RemoveAll(keptOrigins.Contains);
            if (origins is [var only]) item.Json?.Origin = only;
        }
    }
}
