using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace AkkaKv.Protocol;

/// <summary>Answers questions that System.Text.Json's contracts do not answer directly.</summary>
internal static class JsonContracts
{
    /// <summary>The contract of a type, or of the underlying type of a nullable one; null if there is none.</summary>
    public static JsonTypeInfo? Of(Type? type, JsonSerializerOptions options) =>
        type is not null && options.TryGetTypeInfo(Nullable.GetUnderlyingType(type) ?? type, out var contract) ? contract : null;

    /// <summary>True if a converter writes the type as a whole, so that it has no members or items to examine.</summary>
    public static bool IsScalar(Type type, JsonSerializerOptions options) =>
        type != typeof(object) && Of(type, options) is { Kind: JsonTypeInfoKind.None };

    /// <summary>True if a property's value can be read from JSON.</summary>
    public static bool CanDeserialize(JsonPropertyInfo property, JsonSerializerOptions options) => CanDeserialize(property, options, []);

    /// <summary>Reads an empty instance, as deserialization would create it. Throws if the type has no usable constructor.</summary>
    public static object? CreateEmpty(JsonTypeInfo contract) => contract.CreateObject?.Invoke()
        ?? JsonSerializer.Deserialize(contract.Kind == JsonTypeInfoKind.Enumerable ? "[]" : "{}", contract);

    private static bool CanDeserialize(JsonPropertyInfo property, JsonSerializerOptions options, HashSet<Type> visited) =>
        property.CustomConverter is not null || CanDeserialize(property.PropertyType, options, visited);

    private static bool CanDeserialize(Type type, JsonSerializerOptions options, HashSet<Type> visited)
    {
        if (!visited.Add(type)) return true;
        if (Of(type, options) is not { } contract) return false;
        if (contract.Kind == JsonTypeInfoKind.None || contract.PolymorphismOptions is not null) return true;
        if (!CanConstruct(contract)) return false;
        if (contract.Kind != JsonTypeInfoKind.Object)
            return contract.ElementType is not { } element || CanDeserialize(element, options, visited);
        // An implicit field that cannot be read is never written.
        return contract.Properties.All(property =>
            property.Set is null || ImplicitFields.Contains(contract, property) || CanDeserialize(property, options, visited));
    }

    private static bool CanConstruct(JsonTypeInfo contract)
    {
        try
        {
            CreateEmpty(contract);
            return true;
        }
        catch (Exception e)
        {
            // Any other exception means that there is a constructor, and that the empty input was rejected.
            return e is not (NotSupportedException or InvalidOperationException);
        }
    }
}
