using System.Text.Json.Serialization.Metadata;

namespace AkkaKv.Protocol;

/// <summary>What the application's type expects at one place in a document.</summary>
/// <param name="Contract">Null for an unknown member, and where a converter or a custom serializer defines the JSON.</param>
internal readonly record struct JsonShape(JsonTypeInfo? Contract)
{
    public bool IsObject => Contract is { Kind: JsonTypeInfoKind.Object };

    public bool IsDictionary => Contract is { Kind: JsonTypeInfoKind.Dictionary };

    /// <summary>The shape of a collection's items, or of a dictionary's values.</summary>
    public JsonShape Item => Contract is { Kind: JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary }
        ? new(JsonContracts.Of(Contract.ElementType, Contract.Options))
        : default;

    /// <summary>The properties of an object and of its derived types, except ignored ones.</summary>
    public IEnumerable<JsonPropertyInfo> Properties
    {
        get
        {
            if (Contract is not { Kind: JsonTypeInfoKind.Object } contract) return [];
            var derived = contract.PolymorphismOptions?.DerivedTypes.Select(one => contract.Options.GetTypeInfo(one.DerivedType)) ?? [];
            return derived.Prepend(contract).SelectMany(one => one.Properties).Where(one => one.Get is not null || one.Set is not null);
        }
    }

    public JsonPropertyInfo? PropertyOf(string name) =>
        Properties.FirstOrDefault(property => property.Name == name && !property.IsExtensionData);

    public JsonShape Member(string name)
    {
        if (IsDictionary) return Item;
        if (PropertyOf(name) is not { CustomConverter: null } property) return default;
        return new JsonShape(JsonContracts.Of(property.PropertyType, property.Options));
    }

    /// <summary>True for a type discriminator or a reference ID, which a deserializer may expect before other members.</summary>
    public bool IsMetadata(string name) =>
        !IsDictionary && (name.StartsWith('$') || name == Contract?.PolymorphismOptions?.TypeDiscriminatorPropertyName);

    /// <summary>False if the type skips a stored member.</summary>
    public bool Reads(string name) =>
        !IsObject || IsMetadata(name) || Properties.Any(property => property.Name == name || property.IsExtensionData);
}
