namespace AkkaKv.Protocol;

/// <summary>Finds an object of a stored document by its <see cref="JsonTree.Origin"/>, wherever an update has moved it.</summary>
internal sealed class StoredObjects(JsonTree storedDocument, JsonTree? beforeDocument)
{
    private Dictionary<int, (JsonTree Stored, JsonTree Before)>? _byOrigin;

    /// <summary>The stored and the earlier form of an object in the function's result; null if the object is new.</summary>
    public (JsonTree Stored, JsonTree Before)? Find(JsonTree after)
    {
        if (after.Origin is not { } origin || beforeDocument is null) return null;
        if (_byOrigin is null)
        {
            _byOrigin = [];
            Add(storedDocument, beforeDocument);
        }

        // A patch treats a value of another kind as new, and would look it up again without end.
        return _byOrigin.TryGetValue(origin, out var found) && found.Stored.Kind == after.Kind ? found : null;
    }

    private void Add(JsonTree stored, JsonTree before)
    {
        if (stored.Kind != before.Kind) return;
        if (before.Origin is { } origin) _byOrigin![origin] = (stored, before);
        foreach (var member in before.Members)
        {
            if (stored[member.Name] is { } value) Add(value, member.Value);
        }

        if (before.Items.Count == 0) return;
        var storedIndexes = ItemPairing.Pair(stored.Items, before.Items, (_, _) => true);
        for (var index = 0; index < before.Items.Count; index++)
        {
            if (storedIndexes[index] is { } source) Add(stored.Items[source], before.Items[index]);
        }
    }
}
