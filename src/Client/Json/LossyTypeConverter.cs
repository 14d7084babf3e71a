using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Collections.Specialized;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace AkkaKv.Protocol;

/// <summary>Rejects library types whose built-in JSON conversion loses data. Used only for writing.</summary>
internal sealed class LossyTypeConverter : JsonConverter<object>
{
    private static readonly Type[] Stacks =
        [typeof(Stack), typeof(Stack<>), typeof(ConcurrentStack<>), typeof(ImmutableStack<>), typeof(IImmutableStack<>)];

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
        var collection = type;
        while (collection is not null && !IsLibraryCollection(collection)) collection = collection.BaseType;
        if (collection is null) return null;
        if (collection == typeof(NameValueCollection)) return "loses its values as JSON. Use a dictionary";
        if (Stacks.Contains(collection.IsGenericType ? collection.GetGenericTypeDefinition() : collection))
            return "loses its order as JSON. Use a list";
        if (TypeMembers.AreHidden && type != collection)
            return "loses any properties of its own as JSON, which NativeAOT cannot check. Use its base type";
        return TypeMembers.DataMembers(type).FirstOrDefault(member => member.DeclaringType!.IsSubclassOf(collection)) is { } extra
            ? $"loses '{extra.Name}' as JSON, because only a collection's items are stored. Keep the items in a property"
            : null;
    }

    private static bool IsLibraryCollection(Type type) => !type.IsArray && typeof(IEnumerable).IsAssignableFrom(type)
        && type.Namespace?.StartsWith("System.Collections", StringComparison.Ordinal) == true;
}
