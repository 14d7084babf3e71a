using System.Collections;
using System.Text.Json.Serialization.Metadata;

namespace AkkaKv.Protocol;

/// <summary>An object within a value.</summary>
/// <param name="Value">The object.</param>
/// <param name="Parts">The strings and other objects that it refers to.</param>
/// <param name="Json">Its JSON; null if that was not given or lacks it.</param>
internal sealed record WalkedObject(object Value, List<object> Parts, JsonTree? Json);

/// <summary>Finds the objects of a value, at any depth, in the order in which the serializer writes them.</summary>
internal sealed class ObjectWalk
{
    private const int MaximumDepth = 64;

    private readonly List<WalkedObject> _objects = [];
    private readonly HashSet<object> _ancestors = new(ReferenceEqualityComparer.Instance);

    /// <summary>Returns nothing if one of the application's getters throws.</summary>
    public static List<WalkedObject> ObjectsOf(object? value, JsonShape shape, JsonTree? json)
    {
        var walk = new ObjectWalk();
        try
        {
            walk.Visit(value, shape, json);
            return walk._objects;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return [];
        }
    }

    private void Visit(object? value, JsonShape shape, JsonTree? json)
    {
        if (value is null || shape.Contract is not { Kind: not JsonTypeInfoKind.None } contract) return;
        if (_ancestors.Count == MaximumDepth || !_ancestors.Add(value)) return;
        if (shape.IsObject) VisitObject(value, contract, json);
        else if (shape.IsDictionary) VisitEach((value as IDictionary)?.Values, shape.Item, json?.Members.Select(member => member.Value));
        else VisitEach(value as IEnumerable, shape.Item, json?.Items);
        _ancestors.Remove(value);
    }

    private void VisitObject(object value, JsonTypeInfo contract, JsonTree? json)
    {
        if (contract.PolymorphismOptions?.DerivedTypes.Any(derived => derived.DerivedType == value.GetType()) == true)
            contract = contract.Options.GetTypeInfo(value.GetType());
        List<object> parts = [];
        _objects.Add(new WalkedObject(value, parts, json));
        foreach (var property in contract.Properties)
        {
            if (property.Get?.Invoke(value) is not { } member) continue;
            if (member is not ValueType) parts.Add(member);
            if (member is not string) Visit(member, new JsonShape(contract).Member(property.Name), json?[property.Name]);
        }
    }

    private void VisitEach(IEnumerable? values, JsonShape shape, IEnumerable<JsonTree>? json)
    {
        if (values is null || shape.Contract is not { Kind: not JsonTypeInfoKind.None }) return;
        var trees = new Queue<JsonTree>(json ?? []);
        foreach (var value in values) Visit(value, shape, trees.TryDequeue(out var tree) ? tree : null);
    }
}
