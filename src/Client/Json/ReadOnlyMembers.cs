using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace AkkaKv.Protocol;

/// <summary>
/// Restores members that System.Text.Json writes but does not read: private setters, get-only auto-properties and readonly fields.
/// </summary>
/// <param name="options">The options without this modifier.</param>
internal sealed class ReadOnlyMembers(JsonSerializerOptions options)
{
    /// <summary>Adds the missing setters to a contract.</summary>
    public void AddSetters(JsonTypeInfo contract)
    {
        foreach (var property in contract.Properties)
        {
            if (property is not { Get: not null, Set: null, IsExtensionData: false, AttributeProvider: MemberInfo member }) continue;
            if (member is FieldInfo ? options.IgnoreReadOnlyFields : options.IgnoreReadOnlyProperties) continue;
            // A setter for a type that cannot be deserialized would make the whole value unreadable.
            if (SetterOf(member) is { } setter && CanDeserialize(property, [])) property.Set = setter;
        }
    }

    private static Action<object, object?>? SetterOf(MemberInfo member)
    {
        if (member is PropertyInfo { CanWrite: true } property) return property.SetValue;
        return TypeMembers.StorageOf(member) is { } field ? field.SetValue : null;
    }

    private bool CanDeserialize(JsonPropertyInfo property, HashSet<Type> visited) =>
        property.CustomConverter is not null || CanDeserialize(property.PropertyType, visited);

    private bool CanDeserialize(Type type, HashSet<Type> visited)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (!visited.Add(type)) return true;
        if (!options.TryGetTypeInfo(type, out var contract)) return false;
        if (contract.Kind == JsonTypeInfoKind.None || contract.PolymorphismOptions is not null) return true;
        if (!CanConstruct(contract)) return false;
        return contract.Kind == JsonTypeInfoKind.Object
            ? contract.Properties.All(property => property.Set is null || CanDeserialize(property, visited))
            : (type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments).All(element => CanDeserialize(element, visited));
    }

    /// <summary>A contract does not expose whether it has a usable constructor, so this tries to read an empty instance.</summary>
    private static bool CanConstruct(JsonTypeInfo contract)
    {
        try
        {
            JsonSerializer.Deserialize(contract.Kind == JsonTypeInfoKind.Enumerable ? "[]" : "{}", contract);
            return true;
        }
        catch (Exception e)
        {
            // Any other exception means that there is a constructor, and that the empty input was rejected.
            return e is not (NotSupportedException or InvalidOperationException);
        }
    }
}
