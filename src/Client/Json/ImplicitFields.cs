using System.Collections.Concurrent;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace AkkaKv.Protocol;

/// <summary>
/// Decides which public fields are written if the application has not asked for fields. Applications rely on System.Text.Json to skip
/// those that hold no data: callbacks, handles, services and <see cref="BackReferences"/>.
/// </summary>
/// <param name="options">The options without this modifier.</param>
internal sealed class ImplicitFields(JsonSerializerOptions options)
{
    private readonly ConcurrentDictionary<(Type Declared, Type Actual), bool> _isData = new();

    /// <summary>True for a field that System.Text.Json includes only with <see cref="JsonSerializerOptions.IncludeFields"/>.</summary>
    public static bool Contains(JsonTypeInfo contract, JsonPropertyInfo property) =>
        contract.Options.PropertyNamingPolicy is FieldResolver.Naming
        && TypeMembers.MemberOf(contract, property) is FieldInfo { IsPublic: true } field && !field.IsDefined(typeof(JsonIncludeAttribute));

    /// <summary>Adds the rules to a contract.</summary>
    public void AddTo(JsonTypeInfo contract)
    {
        foreach (var field in contract.Properties.Where(property => Contains(contract, property)))
        {
            // Values stored by earlier releases have no fields, not even required ones.
            field.IsRequired = false;
            var isReadOnly = ((FieldInfo)TypeMembers.MemberOf(contract, field)!).IsInitOnly;
            if (field.Get is null || field.CustomConverter is not null || (isReadOnly && options.IgnoreReadOnlyFields)) continue;
            if (JsonContracts.IsScalar(field.PropertyType, options) && !RuntimeTypes.Contains(field.PropertyType)) continue;

            var isWanted = field.ShouldSerialize ?? DefaultCondition(field.PropertyType);
            var isReadable = isReadOnly || JsonContracts.CanDeserialize(field, options);
            field.ShouldSerialize = (owner, value) =>
                isWanted(owner, value) && (value is null || ShouldWrite(contract.Type, field, value, isReadable));
        }
    }

    private bool ShouldWrite(Type owner, JsonPropertyInfo field, object value, bool isReadable)
    {
        if (!_isData.GetOrAdd((field.PropertyType, value.GetType()), static (types, self) => self.IsData(types), this)) return false;
        if (!BackReferences.TryFollowField(value, options)) return false;
        return isReadable ? true : throw new NotSupportedException(
            $"{owner} loses '{field.Name}' as JSON, because {field.PropertyType} cannot be deserialized. Add a constructor, "
            + "[JsonDerivedType] or a JsonConverter to that type, or use [JsonIgnore].");
    }

    private bool IsData((Type Declared, Type Actual) types)
    {
        var (declared, actual) = types;
        if (actual == typeof(object)) return false;
        if (options.Converters.Any(converter => converter.CanConvert(declared))) return true;
        if (RuntimeTypes.Contains(actual)) return false;
        // An implementation of an interface without any data, such as a logger, is a service.
        return !declared.IsAbstract || JsonContracts.Of(declared, options) is not { Kind: JsonTypeInfoKind.Object } contract
            || contract.PolymorphismOptions is not null || TypeMembers.AreHidden || TypeMembers.DataMembers(actual).Any();
    }

    /// <summary>A predicate on a property replaces the options' default ignore condition, so it has to apply that condition.</summary>
    private Func<object, object?, bool> DefaultCondition(Type type) => options.DefaultIgnoreCondition switch
    {
        JsonIgnoreCondition.WhenWritingDefault when type.IsValueType && Nullable.GetUnderlyingType(type) is null =>
            (_, value) => !value!.Equals(JsonContracts.Of(type, options)?.CreateObject?.Invoke()),
        JsonIgnoreCondition.WhenWritingDefault or JsonIgnoreCondition.WhenWritingNull => (_, value) => value is not null,
        _ => (_, _) => true,
    };
}
