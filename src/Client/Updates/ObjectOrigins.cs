namespace AkkaKv.Protocol;

/// <summary>Traces the objects in an update function's result back to those in its argument, by object identity.</summary>
/// <remarks>
/// An object that was moved or modified keeps its identity. A copy, as from a <c>with</c> expression, still refers to the same strings
/// and other objects, which decoding has created for the original alone.
/// </remarks>
internal sealed class ObjectOrigins
{
    private readonly List<WalkedObject> _objects;

    private ObjectOrigins(List<WalkedObject> objects) => _objects = objects;

    public static ObjectOrigins None { get; } = new([]);

    /// <summary>Call before the function, which may modify its argument.</summary>
    public static ObjectOrigins Of<T>(AkkaKvSerializer serializer, T argument)
    {
        if (argument is null || ValueCodec.IsRaw<T>() || serializer is not JsonValueSerializer json) return None;
        return new ObjectOrigins(ObjectWalk.ObjectsOf(argument, new JsonShape(json.ContractOf<T>()), json: null));
    }

    /// <summary>Sets <see cref="JsonTree.Origin"/> in the JSON of the earlier and the later objects.</summary>
    /// <param name="before">The objects of a second decoding of the argument.</param>
    /// <param name="after">The objects of the result.</param>
    public void Mark(List<WalkedObject> before, List<WalkedObject> after)
    {
        if (before.Count != _objects.Count) return;
        var byObject = new Dictionary<object, int>(ReferenceEqualityComparer.Instance);
        var byPart = new Dictionary<object, int>(ReferenceEqualityComparer.Instance);
        for (var origin = 0; origin < _objects.Count; origin++)
        {
            before[origin].Json?.Origin = origin;
            byObject[_objects[origin].Value] = origin;
            foreach (var part in _objects[origin].Parts) byPart[part] = origin;
        }

        // An object that both decodings share is a constant.
        foreach (var part in before.SelectMany(item => item.Parts)) byPart.Remove(part);

        var kept = after.Where(item => byObject.ContainsKey(item.Value)).ToList();
        foreach (var item in kept) item.Json?.Origin = byObject[item.Value];
        var keptOrigins = kept.Select(item => byObject[item.Value]).ToHashSet();
        foreach (var item in after.Where(item => !byObject.ContainsKey(item.Value)))
        {
            var origins = item.Parts.Where(byPart.ContainsKey).Select(part => byPart[part]).Distinct().ToList();
            origins.RemoveAll(origin => keptOrigins.Contains(origin) || _objects[origin].Value.GetType() != item.Value.GetType());
            if (origins is [var only]) item.Json?.Origin = only;
        }
    }
}
