using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace AkkaKv.Protocol;

/// <summary>
/// Finds the attributes of Newtonsoft.Json that System.Text.Json would disregard: it would store an excluded member, or omit an included
/// one. The client does not reference that library, so they are recognized by name.
/// </summary>
/// <remarks>Obeying them would change the JSON of existing data. A System.Text.Json attribute on the member takes precedence.</remarks>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "A member that was trimmed holds no data.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A setting that was trimmed counts as its default.")]
internal static class ForeignAttributes
{
    private const string Ignore = "Newtonsoft.Json.JsonIgnoreAttribute";
    private const string IgnoreDataMember = "System.Runtime.Serialization.IgnoreDataMemberAttribute";
    private const string DataMember = "System.Runtime.Serialization.DataMemberAttribute";
    private const string Property = "Newtonsoft.Json.JsonPropertyAttribute";
    private const string Converter = "Newtonsoft.Json.JsonConverterAttribute";
    private const string ExtensionData = "Newtonsoft.Json.JsonExtensionDataAttribute";
    private const string ObjectSettings = "Newtonsoft.Json.JsonObjectAttribute";

    /// <summary>Describes an attribute that would be disregarded, and the fix; null if there is none.</summary>
    public static string? FindProblem(JsonTypeInfo contract)
    {
        var type = contract.Type;
        // Akka's serializer sends these messages, so they have its attributes.
        if (ClientTypes.IsActorMessage(type)) return null;
        var problem = Find(type, Converter) is null
            ? FindStoredMemberProblem(contract) ?? FindOmittedMember(contract)
            : "has Newtonsoft's [JsonConverter], which would not run. Add a converter of System.Text.Json";
        return problem is null ? null : $"{type} {problem}, or use your own AkkaKvSerializer.";
    }

    private static string? FindStoredMemberProblem(JsonTypeInfo contract)
    {
        var isOptIn = MemberSerializationOf(contract.Type) == "OptIn";
        foreach (var property in contract.Properties)
        {
            if (property.Get is null || TypeMembers.MemberOf(contract, property) is not { } member) continue;
            if (member is FieldInfo field && RuntimeTypes.Contains(field.FieldType)) continue;
            if (Describe(property, member, isOptIn) is { } problem) return problem;
        }

        return null;
    }

    private static string? Describe(JsonPropertyInfo property, MemberInfo member, bool isOptIn)
    {
        var hasOwnName = member.IsDefined(typeof(JsonPropertyNameAttribute));
        var isIncluded = hasOwnName || property.IsExtensionData || member.IsDefined(typeof(JsonIncludeAttribute));
        if (!isIncluded && ExclusionOf(member, isOptIn) is { } exclusion)
        {
            return $"excludes '{member.Name}' with {exclusion}, but it would be stored. "
                + "Add [JsonIgnore] or [JsonInclude] of System.Text.Json";
        }

        if (!hasOwnName && SettingOf(Find(member, Property), "PropertyName") is string name
            && !name.Equals(property.Name, StringComparison.OrdinalIgnoreCase))
        {
            return $"names '{member.Name}' \"{name}\" with Newtonsoft's [JsonProperty], but it would be stored as \"{property.Name}\". "
                + "Add [JsonPropertyName]";
        }

        if (!property.IsExtensionData && Find(member, ExtensionData) is not null)
            return $"has Newtonsoft's [JsonExtensionData] on '{member.Name}', which would be nested. Add that of System.Text.Json";

        // An enum loses nothing as a number.
        var isEnum = (Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType).IsEnum;
        if (!isEnum && property.CustomConverter is null && Find(member, Converter) is not null)
            return $"has Newtonsoft's [JsonConverter] on '{member.Name}', which would not run. Add a converter of System.Text.Json";
        return null;
    }

    private static string? ExclusionOf(MemberInfo member, bool isOptIn)
    {
        if (Find(member, Ignore) is not null) return "Newtonsoft's [JsonIgnore]";
        if (Find(member, IgnoreDataMember) is not null) return "[IgnoreDataMember]";
        var isListed = Find(member, Property) is not null || Find(member, DataMember) is not null;
        return isOptIn && !isListed ? "Newtonsoft's MemberSerialization.OptIn" : null;
    }

    /// <summary>A private field is stored if a property of a similar name exposes it.</summary>
    private static string? FindOmittedMember(JsonTypeInfo contract)
    {
        var storesFields = MemberSerializationOf(contract.Type) == "Fields";
        var stored = contract.Properties.Select(property => Simplify(TypeMembers.MemberOf(contract, property)?.Name ?? property.Name));
        var omitted = NonPublicMembers(contract.Type)
            .Where(member => Find(member, Property) is not null || Find(member, ExtensionData) is not null || IsStoredField(member))
            .FirstOrDefault(member => !member.IsDefined(typeof(JsonIgnoreAttribute)) && !stored.Contains(Simplify(member.Name)));
        return omitted is null ? null : $"loses '{omitted.Name}' as JSON, which only Newtonsoft's attributes include. Add [JsonInclude]";

        bool IsStoredField(MemberInfo member) =>
            storesFields && member is FieldInfo && !member.Name.StartsWith('<') && Find(member, Ignore) is null;

        static string Simplify(string name) => MemberNames.Fold(name.TrimStart('_'));
    }

    private static IEnumerable<MemberInfo> NonPublicMembers(Type? type)
    {
        const BindingFlags declared = BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;
        return type is null ? [] : [.. type.GetFields(declared), .. type.GetProperties(declared), .. NonPublicMembers(type.BaseType)];
    }

    private static string? MemberSerializationOf(Type type) => SettingOf(Find(type, ObjectSettings), "MemberSerialization")?.ToString();

    private static Attribute? Find(MemberInfo member, string name) =>
        Array.Find(Attribute.GetCustomAttributes(member, inherit: true), attribute => attribute.GetType().FullName == name);

    private static object? SettingOf(Attribute? attribute, string name) => attribute?.GetType().GetProperty(name)?.GetValue(attribute);
}
