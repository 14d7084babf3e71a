using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;

namespace AkkaKv.Node;

/// <summary>The JSON conventions of the HTTP API. The node and the CLI both compile this folder.</summary>
/// <remarks>
/// <para>
/// In a contract record, a non-nullable property is always written and is required by the OpenAPI schema. A nullable property is omitted
/// when it is null. Properties are written in declaration order, which the CLI preserves in its generic output.
/// </para>
/// <para>
/// Deserialization requires nothing, because the fields depend on the release. Properties use <c>set</c> instead of <c>init</c> because the
/// source generator overwrites the initializer of an <c>init</c> property with null when the field is missing.
/// </para>
/// <para>Bytes that are valid UTF-8 are written as a string. Other bytes are written as base64, with <c>64</c> appended to the name.</para>
/// </remarks>
internal static class ApiJson
{
    /// <summary>Leaves non-ASCII text readable. This is safe because the output is never embedded in HTML.</summary>
    public static JsonWriterOptions WriterOptions { get; } = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    // Independent of dependency injection, so a host application's JSON options cannot change the API.
    private static readonly ApiJsonContext Context = new(new JsonSerializerOptions(JsonSerializerDefaults.Web)
    {
        Encoder = WriterOptions.Encoder,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    });

    public static JsonTypeInfo<T> TypeInfo<T>() => Context.Options.GetTypeInfo<T>();

    public static byte[] Serialize<T>(T contract) => JsonSerializer.SerializeToUtf8Bytes(contract, TypeInfo<T>());

    /// <exception cref="FormatException">The JSON is malformed or does not match the contract.</exception>
    public static T Deserialize<T>(ReadOnlySpan<byte> json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, TypeInfo<T>()) ?? throw new FormatException("the response is empty");
        }
        catch (JsonException error)
        {
            throw new FormatException(error.Message, error);
        }
    }

    public static byte[] Error(string error, string message) => Serialize(new ErrorResponse { Error = error, Message = message });

    /// <summary>Returns the bytes as text, or null if they are not valid UTF-8.</summary>
    public static string? TextOf(ReadOnlySpan<byte> bytes) => Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : null;

    /// <summary>Returns the bytes as base64, or null if they are valid UTF-8.</summary>
    public static string? Base64Of(ReadOnlySpan<byte> bytes) => Utf8.IsValid(bytes) ? null : Convert.ToBase64String(bytes);

    /// <summary>The inverse of <see cref="TextOf"/> and <see cref="Base64Of"/>. Returns no bytes if both are null.</summary>
    public static byte[] BytesOf(string? text, string? base64) =>
        text is null ? Convert.FromBase64String(base64 ?? "") : Encoding.UTF8.GetBytes(text);

    /// <summary>Writes a text or base64 property, depending on whether the bytes are valid UTF-8.</summary>
    public static void WriteBytes(Utf8JsonWriter json, string name, ReadOnlySpan<byte> bytes)
    {
        if (Utf8.IsValid(bytes)) json.WriteString(name, bytes);
        else json.WriteBase64String(name + "64", bytes);
    }

    /// <summary>Converts a Unix timestamp, clamped to the range from 1970 to the year 9999.</summary>
    public static DateTimeOffset TimeOf(long unixMilliseconds) =>
        DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(unixMilliseconds, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));

    /// <summary>Formats a Unix timestamp as ISO 8601 in UTC, with exactly three fractional digits.</summary>
    public static string FormatTime(long unixMilliseconds) =>
        TimeOf(unixMilliseconds).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
}
