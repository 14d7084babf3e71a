using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace AkkaKv.Cli;

/// <summary>The type that the source declares for a value.</summary>
internal enum FieldType
{
    Null,
    Text,
    Number,

    /// <summary>Binary data, such as a BLOB.</summary>
    Binary,

    /// <summary>An object, an array, true or false.</summary>
    Json,
}

/// <summary>A named value of a record, from a JSON object, a table or a query.</summary>
/// <param name="Name">The name as the source spells it.</param>
/// <param name="Type">The type of the value.</param>
/// <param name="Bytes">UTF-8 text, the original text of a number or other JSON value, or binary data.</param>
internal readonly record struct Field(string Name, FieldType Type, byte[] Bytes)
{
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>True for null or an empty cell.</summary>
    public bool IsEmpty => Type == FieldType.Null || Bytes.Length == 0;

    public string Text => Encoding.UTF8.GetString(Bytes);

    public static Field Null(string name) => new(name, FieldType.Null, []);

    public static Field OfText(string name, string text) => new(name, FieldType.Text, Encoding.UTF8.GetBytes(text));

    public static Field OfNumber(string name, IFormattable number) =>
        new(name, FieldType.Number, Encoding.UTF8.GetBytes(number.ToString(null, CultureInfo.InvariantCulture)));

    public static Field OfObject(string name, IEnumerable<Field> members) => Compose(name, json =>
    {
        json.WriteStartObject();
        foreach (var member in members)
            member.WriteTo(json);
        json.WriteEndObject();
    });

    public static Field OfArray(string name, IEnumerable<Field> elements) => Compose(name, json =>
    {
        json.WriteStartArray();
        foreach (var element in elements)
            element.WriteValueTo(json);
        json.WriteEndArray();
    });

    /// <summary>Reads a value encoded by Redis, which escapes only ASCII characters and copies all other bytes.</summary>
    public static Field OfRedisJson(string name, JsonElement value)
    {
        var raw = JsonMarshal.GetRawUtf8Value(value);
        if (value.ValueKind != JsonValueKind.String || Utf8.IsValid(raw))
            return OfJson(name, value);

        // Latin-1 maps each byte to one character, so the parser can resolve the escapes without changing other bytes.
        var text = JsonElement.Parse(Encoding.Latin1.GetString(raw)).GetString()!;
        return text.Any(character => character > byte.MaxValue)
            ? throw new FormatException($"\"{name}\" mixes binary data and Unicode escapes, so Redis did not write it")
            : new Field(name, FieldType.Binary, Encoding.Latin1.GetBytes(text));
    }

    /// <exception cref="FormatException">The text contains invalid UTF-8 or an unpaired surrogate.</exception>
    public static Field OfJson(string name, JsonElement value)
    {
        if (!Utf8.IsValid(JsonMarshal.GetRawUtf8Value(value)))
        {
            throw new FormatException(
                $"\"{name}\" is not valid UTF-8; use --from redis for binary Redis data, or an encoding such as --encoding windows-1252");
        }

        try
        {
            return value.ValueKind switch
            {
                JsonValueKind.Null => Null(name),
                JsonValueKind.String => new Field(name, FieldType.Text, StrictUtf8.GetBytes(value.GetString()!)),
                JsonValueKind.Number => new Field(name, FieldType.Number, Encoding.UTF8.GetBytes(value.GetRawText())),
                _ => new Field(name, FieldType.Json, Encoding.UTF8.GetBytes(value.GetRawText())),
            };
        }
        catch (Exception exception) when (exception is InvalidOperationException or EncoderFallbackException)
        {
            throw new FormatException($"\"{name}\" is not valid Unicode text", exception);
        }
    }

    public void WriteTo(Utf8JsonWriter json)
    {
        json.WritePropertyName(Name);
        WriteValueTo(json);
    }

    public void WriteValueTo(Utf8JsonWriter json)
    {
        if (Type == FieldType.Null)
            json.WriteNullValue();
        else if (Type == FieldType.Text)
            json.WriteStringValue(Bytes);
        else if (Type == FieldType.Binary)
            json.WriteBase64StringValue(Bytes);
        else
            json.WriteRawValue(Bytes);
    }

    private static Field Compose(string name, Action<Utf8JsonWriter> write)
    {
        using var bytes = new MemoryStream();
        try
        {
            KvJson.Write(bytes, write);
        }
        catch (Exception exception) when (exception is JsonException or ArgumentException)
        {
            // Some sources, such as SQLite, do not validate their declared types.
            throw new FormatException("a field has a value that is not valid JSON or text", exception);
        }

        return new Field(name, FieldType.Json, bytes.ToArray());
    }
}
