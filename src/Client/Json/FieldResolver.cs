using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace AkkaKv.Protocol;

/// <summary>Creates contracts that include public fields, except a field whose name conflicts with a property's.</summary>
/// <remarks>
/// System.Text.Json throws on a conflict, such as <c>count</c> and <c>Count</c> in camel case, before a modifier can remove the field. The
/// contract is therefore created a second time while <see cref="Naming"/> gives the fields unique temporary names.
/// </remarks>
/// <param name="resolver">The application's resolver.</param>
internal sealed class FieldResolver(IJsonTypeInfoResolver resolver) : IJsonTypeInfoResolver
{
    /// <summary>The temporary names of the fields of the type that this thread is resolving.</summary>
    [ThreadStatic]
    private static Dictionary<string, string>? _temporaryNames;

    /// <inheritdoc/>
    public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options)
    {
        JsonTypeInfo? contract;
        try
        {
            contract = Resolve(type, options);
        }
        catch (InvalidOperationException)
        {
            contract = ResolveWithTemporaryNames(type, options);
        }

        if (contract is { Kind: JsonTypeInfoKind.Object }) RemoveConflictingFields(contract);
        return contract;
    }

    private JsonTypeInfo? Resolve(Type type, JsonSerializerOptions options)
    {
        var contract = resolver.GetTypeInfo(type, options);
        // A generated contract creates its properties on first use.
        _ = contract?.Properties;
        return contract;
    }

    private JsonTypeInfo? ResolveWithTemporaryNames(Type type, JsonSerializerOptions options)
    {
        var fields = TypeMembers.PublicMembers(type).OfType<FieldInfo>().Select(field => field.Name).Distinct().ToArray();
        var names = fields.ToDictionary(name => name, name => $"<field {Array.IndexOf(fields, name)}>");
        JsonTypeInfo? contract;
        try
        {
            _temporaryNames = names;
            contract = Resolve(type, options);
        }
        finally
        {
            _temporaryNames = null;
        }

        foreach (var property in contract?.Properties ?? [])
        {
            if (fields.FirstOrDefault(name => names[name] == property.Name) is not { } field) continue;
            property.AttributeProvider ??= TypeMembers.PublicMembers(type).First(member => member.Name == field);
            property.Name = options.PropertyNamingPolicy!.ConvertName(field);
        }

        return contract;
    }

    private static void RemoveConflictingFields(JsonTypeInfo contract)
    {
        var fields = contract.Properties.Where(property => ImplicitFields.Contains(contract, property)).ToList();
        var others = contract.Properties.Except(fields).Where(property => property.Get is not null || property.Set is not null).ToList();
        var comparison = contract.Options.PropertyNameCaseInsensitive ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
        foreach (var field in fields)
        {
            if (others.Any(other => other.Name.Equals(field.Name, comparison) || SharesParameter(field, other)))
                contract.Properties.Remove(field);
        }

        // Constructor parameters match in any case, and each must match only one member.
        bool SharesParameter(JsonPropertyInfo field, JsonPropertyInfo other) =>
            contract.CreateObject is null && TypeMembers.MemberOf(contract, field)!.Name is var name
            && name.Equals(TypeMembers.MemberOf(contract, other)?.Name, StringComparison.OrdinalIgnoreCase)
            && TypeMembers.HasParameter(contract.Type, name);
    }

    /// <summary>The naming policy that the options of this resolver must have.</summary>
    /// <param name="policy">The application's policy.</param>
    internal sealed class Naming(JsonNamingPolicy? policy) : JsonNamingPolicy
    {
        /// <inheritdoc/>
        public override string ConvertName(string name) => _temporaryNames?.GetValueOrDefault(name) ?? policy?.ConvertName(name) ?? name;
    }
}
