using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace AkkaKv.Protocol;

/// <summary>
/// Converts between a Redis hash and the JSON of an object or a dictionary. Redis stores every field as bytes, so the member's type decides
/// whether <c>3</c> is a number or text, and nested values are JSON text.
/// </summary>
internal static class HashMapping
{
    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>Returns the JSON from which the type is deserialized. Fields without a member are omitted.</summary>
    /// <exception cref="FormatException">The stored value is not a hash.</exception>
    /// <exception cref="JsonException">A field cannot be converted.</exception>
    /// <exception cref="DecoderFallbackException">A binary field belongs to a member that is not a byte array.</exception>
    public static ReadOnlyMemory<byte> ToJson(ReadOnlyMemory<byte> stored, JsonTypeInfo type)
    {
        if (type.Kind is not (JsonTypeInfoKind.Object or JsonTypeInfoKind.Dictionary)) return stored;
        var hash = Decode(stored);
        var buffer = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(buffer);
        json.WriteStartObject();
        if (type.Kind == JsonTypeInfoKind.Dictionary)
        {
            foreach (var (name, value) in hash.Fields) WriteMember(json, Strict.GetString(name.Span), value.Span, ValueTypeOf(type));
        }

        foreach (var property in type.Properties)
        {
            if (hash.TryGet(FieldOf(hash, property, type), out var value))
                WriteMember(json, property.Name, value.Span, InfoOf(property.PropertyType, type));
        }

        json.WriteEndObject();
        json.Flush();
        return buffer.WrittenMemory;
    }

    /// <summary>Applies a serialized value to a hash. A null member removes its field, and fields without a member are kept.</summary>
    /// <exception cref="NotSupportedException">The JSON is not an object.</exception>
    public static byte[] FromJson(ReadOnlyMemory<byte> json, JsonTypeInfo type, ReadOnlyMemory<byte> stored)
    {
        using var document = JsonDocument.Parse(json);
        var members = document.RootElement;
        if (members.ValueKind != JsonValueKind.Object)
            throw new NotSupportedException($"The key holds a Redis hash, which {type.Type} cannot represent. Use a class or dictionary.");
        var hash = type.Kind == JsonTypeInfoKind.Object ? Decode(stored) : new HashValue();
        if (type.Kind != JsonTypeInfoKind.Object)
        {
            var valueType = type.Kind == JsonTypeInfoKind.Dictionary ? ValueTypeOf(type)?.Type : null;
            foreach (var member in members.EnumerateObject()) SetField(hash, Strict.GetBytes(member.Name), member.Value, valueType);
        }

        foreach (var property in type.Properties.Where(property => property.Get is not null))
        {
            members.TryGetProperty(property.Name, out var member);
            SetField(hash, FieldOf(hash, property, type), member, property.PropertyType);
        }

        return hash.Encode()!;
    }

    private static HashValue Decode(ReadOnlyMemory<byte> stored) =>
        HashValue.TryDecode(stored, out var hash, out var error) ? hash : throw new FormatException($"The hash is invalid: {error}.");

    /// <summary>Redis fields are usually lowercase, so a name in another case matches, unless it belongs to another member.</summary>
    private static ReadOnlyMemory<byte> FieldOf(HashValue hash, JsonPropertyInfo property, JsonTypeInfo type)
    {
        var exact = Strict.GetBytes(property.Name);
        if (hash.TryGet(exact, out _)) return exact;
        foreach (var (name, _) in hash.Fields)
        {
            if (Ascii.EqualsIgnoreCase(name.Span, exact) && !type.Properties.Any(other => Ascii.Equals(name.Span, other.Name))) return name;
        }

        return exact;
    }

    private static JsonTypeInfo? InfoOf(Type? member, JsonTypeInfo owner) =>
        member is not null && owner.Options.TryGetTypeInfo(Nullable.GetUnderlyingType(member) ?? member, out var info) ? info : null;

    private static JsonTypeInfo? ValueTypeOf(JsonTypeInfo dictionary) =>
        InfoOf(dictionary.Type.GetGenericArguments() is [_, var value] ? value : null, dictionary);

    private static bool IsBytes(Type? type) => type == typeof(byte[]) || type == typeof(ReadOnlyMemory<byte>);

    private static void WriteMember(Utf8JsonWriter json, string name, ReadOnlySpan<byte> value, JsonTypeInfo? type)
    {
        json.WritePropertyName(name);
        if (IsBytes(type?.Type)) json.WriteBase64StringValue(value);
        else if (type?.Type == typeof(bool) && BooleanOf(value) is { } boolean) json.WriteBooleanValue(boolean);
        else if (type is not null && !value.IsEmpty && (type.Kind != JsonTypeInfoKind.None || IsNumber(type.Type, value)))
            json.WriteRawValue(value);
        else json.WriteStringValue(Strict.GetString(value));
    }

    private static bool? BooleanOf(ReadOnlySpan<byte> text) =>
        text is [(byte)'1'] || Ascii.EqualsIgnoreCase(text, "true"u8) ? true
        : text is [(byte)'0'] || Ascii.EqualsIgnoreCase(text, "false"u8) ? false
        : null;

    /// <summary>An enum has the type code of its underlying integer, but it may also be stored by name.</summary>
    private static bool IsNumber(Type type, ReadOnlySpan<byte> text) =>
        Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.Decimal && text[0] is (byte)'-' or (>= (byte)'0' and <= (byte)'9');

    private static void SetField(HashValue hash, ReadOnlyMemory<byte> name, JsonElement member, Type? type)
    {
        switch (member.ValueKind)
        {
            case JsonValueKind.Undefined or JsonValueKind.Null:
                hash.Remove(name);
                break;
            case JsonValueKind.String:
                hash.Set(name, IsBytes(type) ? member.GetBytesFromBase64() : Strict.GetBytes(member.GetString()!));
                break;
            case JsonValueKind.True or JsonValueKind.False:
                // Other clients compare the text, so keep the field's notation.
                var old = hash.TryGet(name, out var text) ? text.Span : [];
                if (BooleanOf(old) == member.GetBoolean()) break;
                hash.Set(name, Strict.GetBytes(old.Length > 1 ? member.GetRawText() : member.GetBoolean() ? "1" : "0"));
                break;
            default:
                hash.Set(name, Strict.GetBytes(member.GetRawText()));
                break;
        }
    }
}
