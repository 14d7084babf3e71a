using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Collections.Specialized;
using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace AkkaKv.Protocol;

/// <summary>Rejects library types whose built-in JSON conversion loses data. Used only for writing.</summary>
internal sealed class LossyTypeConverter : JsonConverter<object>
{
    private static readonly Type[] Stacks =
        [typeof(Stack), typeof(Stack<>), typeof(ConcurrentStack<>), typeof(ImmutableStack<>), typeof(IImmutableStack<>)];

    /// <summary>The members that any collection may have, and that follow from its items or are never stored.</summary>
    private static readonly string[] CollectionMembers =
        ["Count", "Length", "Capacity", "Comparer", "IsReadOnly", "IsFixedSize", "IsSynchronized", "SyncRoot"];

    /// <inheritdoc/>
    public override bool CanConvert(Type typeToConvert) =>
        DescribeLoss(typeToConvert) is not null && !typeToConvert.IsDefined(typeof(JsonConverterAttribute), inherit: false);

    /// <inheritdoc/>
    public override object Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        throw new InvalidOperationException("The write options were used for reading.");

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, object value, JsonSerializerOptions options) =>
        throw new NotSupportedException($"{value.GetType()} {DescribeLoss(value.GetType())}, or add a JsonConverter.");

    private static string? DescribeLoss(Type type)
    {
        if (type == typeof(StringBuilder)) return "loses its text as JSON. Use a string";
        if (typeof(Stream).IsAssignableFrom(type)) return "loses its content as JSON. Use a byte array";
        if (ClientTypes.IsWrapper(type)) return "is a result of the client, and loses its content as JSON. Store its value";
        if (ClientTypes.IsTask(type)) return "loses its result as JSON. Await it";
        if (DerivesFrom(type, "Newtonsoft.Json.Linq.JToken")) return "loses its values as JSON. Use JsonNode.Parse(token.ToString())";
        if (DerivesFrom(type, "System.Xml.XmlNode") || DerivesFrom(type, "System.Xml.Linq.XObject"))
            return "loses its content as JSON. Use a string";
        if (IsGrouping(type)) return "loses the keys of its groups as JSON. Use a dictionary";
        var collection = type;
        while (collection is not null && !IsLibraryCollection(collection)) collection = collection.BaseType;
        if (collection is null) return DescribeLossOfCustomCollection(type);
        if (collection == typeof(NameValueCollection)) return "loses its values as JSON. Use a dictionary";
        if (Stacks.Contains(collection.IsGenericType ? collection.GetGenericTypeDefinition() : collection))
            return "loses its order as JSON. Use a list";
        if (TypeMembers.AreHidden && type != collection)
            return "loses any properties of its own as JSON, which NativeAOT cannot check. Use its base type";
        return DescribeLossOf(TypeMembers.DataMembers(type).FirstOrDefault(member => member.DeclaringType!.IsSubclassOf(collection)));
    }

    /// <summary>A member that is a collection itself probably holds the items. The fields of an iterator have generated names.</summary>
    private static string? DescribeLossOfCustomCollection(Type type)
    {
        var isLibraryType = type.Namespace?.Split('.')[0] is "System" or "Microsoft";
        if (isLibraryType || type.Name.StartsWith('<') || !typeof(IEnumerable).IsAssignableFrom(type)) return null;
        return DescribeLossOf(TypeMembers.DataMembers(type).FirstOrDefault(member =>
            !CollectionMembers.Contains(member.Name) && TypeMembers.StorageOf(member) is { } storage
            && (storage.FieldType == typeof(string) || !typeof(IEnumerable).IsAssignableFrom(storage.FieldType))));
    }

    private static string? DescribeLossOf(MemberInfo? extra) =>
        extra is null ? null : $"loses '{extra.Name}' as JSON, because only a collection's items are stored. Keep the items in a property";

    private static bool IsGrouping(Type type) => type.Namespace == "System.Linq" && type.Name is "IGrouping`2" or "Grouping`2";

    private static bool DerivesFrom(Type? type, string name) =>
        type is not null && (type.FullName == name || DerivesFrom(type.BaseType, name));

    private static bool IsLibraryCollection(Type type) => !type.IsArray && typeof(IEnumerable).IsAssignableFrom(type)
        && type.Namespace?.StartsWith("System.Collections", StringComparison.Ordinal) == true;
}
