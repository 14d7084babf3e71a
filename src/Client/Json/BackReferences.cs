using System.Collections;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace AkkaKv.Protocol;

/// <summary>Breaks the reference cycles that exist only because <see cref="ImplicitFields"/> are written.</summary>
/// <remarks>
/// A cycle is cut at the member that refers back to an enclosing object. An item cannot be cut out of a collection, so a field that leads
/// to a collection with an enclosing object, such as the parent of a child that is stored on its own, is omitted. A cycle of properties is
/// still rejected. Serialization is synchronous, so the enclosing objects are tracked per thread.
/// </remarks>
internal static class BackReferences
{
    private const int MaximumDepth = 64;

    /// <summary>The objects that are being written, outermost first, and whether each one is writing an implicit field.</summary>
    [ThreadStatic]
    private static List<(object Value, bool IsInField)>? _path;

    private static List<(object Value, bool IsInField)> Path => _path ??= [];

    /// <summary>Begins a serialization. Disposing the result forgets the objects that an exception has left on the path.</summary>
    public static Scope Enter() => new(Path.Count);

    /// <summary>Adds the tracking to a contract. The <paramref name="options"/> are those without this modifier.</summary>
    public static void AddTo(JsonTypeInfo contract, JsonSerializerOptions options)
    {
        if (contract.Kind != JsonTypeInfoKind.Object || Nullable.GetUnderlyingType(contract.Type) is not null) return;
        var nested = contract.Properties.Where(property => IsNested(property, options)).ToList();
        if (nested.Count == 0) return;
        contract.OnSerializing += value => Path.Add((value, false));
        contract.OnSerialized += _ => Path.RemoveAt(Path.Count - 1);
        foreach (var property in nested.Where(property => !property.PropertyType.IsValueType))
        {
            var get = property.Get!;
            if (!ImplicitFields.Contains(contract, property)) property.Get = owner => FollowProperty(owner, get(owner));
        }
    }

    /// <summary>Returns false if the value of an implicit field refers back to an enclosing object.</summary>
    public static bool TryFollowField(object value, JsonSerializerOptions options)
    {
        // With a reference handler, cycles are the application's concern and nothing is tracked.
        if (options.ReferenceHandler is not null || Path.Count == 0) return true;
        if (IndexOf(value) >= 0 || LeadsToEnclosingItem(value, options, new(ReferenceEqualityComparer.Instance), depth: 0)) return false;
        Path[^1] = (Path[^1].Value, true);
        return true;
    }

    private static object? FollowProperty(object owner, object? value)
    {
        var path = Path;
        if (value is null || path.Count == 0 || !ReferenceEquals(path[^1].Value, owner)) return value;
        path[^1] = (owner, false);
        return IndexOf(value) is >= 0 and var start && path.FindIndex(start, step => step.IsInField) >= 0 ? null : value;
    }

    /// <summary>Searches through properties and items. Nested implicit fields are examined when they are written.</summary>
    private static bool LeadsToEnclosingItem(object? value, JsonSerializerOptions options, HashSet<object> visited, int depth)
    {
        if (value is null or string or IEnumerator || depth > MaximumDepth || IndexOf(value) >= 0 || !visited.Add(value)) return false;
        var contract = JsonContracts.Of(value.GetType(), options);
        if (contract is { Kind: JsonTypeInfoKind.Object })
        {
            return contract.Properties.Any(property => IsNested(property, options) && !ImplicitFields.Contains(contract, property)
                && LeadsToEnclosingItem(property.Get!(value), options, visited, depth + 1));
        }

        if (contract is { Kind: JsonTypeInfoKind.None } || value is not IEnumerable items) return false;
        if (contract is not null && contract.ElementType is { } type && JsonContracts.IsScalar(type, options))
            return false;
        return ((value as IDictionary)?.Values ?? items).OfType<object>()
            .Any(item => IndexOf(item) >= 0 || LeadsToEnclosingItem(item, options, visited, depth + 1));
    }

    private static bool IsNested(JsonPropertyInfo property, JsonSerializerOptions options) =>
        property is { Get: not null, CustomConverter: null } && !JsonContracts.IsScalar(property.PropertyType, options);

    private static int IndexOf(object value)
    {
        var path = Path;
        var index = path.Count - 1;
        while (index >= 0 && !ReferenceEquals(path[index].Value, value)) index--;
        return index;
    }

    /// <summary>See <see cref="Enter"/>.</summary>
    internal readonly struct Scope(int depth) : IDisposable
    {
        /// <inheritdoc/>
        public void Dispose() => Path.RemoveRange(depth, Path.Count - depth);
    }
}
