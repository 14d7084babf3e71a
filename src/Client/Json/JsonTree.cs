using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace AkkaKv.Protocol;

/// <summary>A member of a JSON object.</summary>
/// <param name="Name">The name by which the application's type knows the member.</param>
/// <param name="StoredName">The spelling of that name in the stored document.</param>
/// <param name="Value">The value.</param>
internal sealed record JsonMember(string Name, string StoredName, JsonTree Value);

/// <summary>A JSON value that keeps the notation of its numbers and strings, and the stored spelling of its names.</summary>
internal sealed class JsonTree
{
    private const int MaximumDepth = 1000;

    /// <summary>Accepts whatever a serializer's options can allow.</summary>
    private static readonly JsonDocumentOptions Lenient =
        new() { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip, MaxDepth = MaximumDepth };

    private readonly JsonElement _scalar;
    private Dictionary<string, JsonTree>? _valuesByName;

    private JsonTree(JsonValueKind kind, JsonElement scalar, IReadOnlyList<JsonMember> members, IReadOnlyList<JsonTree> items)
    {
        Kind = kind;
        _scalar = scalar;
        Members = members;
        Items = items;
    }

    public JsonValueKind Kind { get; }

    /// <summary>The same number for the earlier and the later form of an object (<see cref="ObjectOrigins"/>); null if unknown.</summary>
    public int? Origin { get; set; }

    /// <summary>The members of an object, with distinct names; empty for other kinds.</summary>
    public IReadOnlyList<JsonMember> Members { get; }

    /// <summary>The items of an array; empty for other kinds.</summary>
    public IReadOnlyList<JsonTree> Items { get; }

    /// <summary>Equal for values that differ only in white space, escapes, and the order and spelling of members.</summary>
    public string Fingerprint => field ??= Kind switch
    {
        JsonValueKind.Object => $"{{{string.Concat(Members.Select(FingerprintOf).Order(StringComparer.Ordinal))}}}",
        JsonValueKind.Array => $"[{string.Concat(Items.Select(item => item.Fingerprint))}]",
        JsonValueKind.String => FingerprintOf(TextOf(_scalar)),
        _ => $"{_scalar.GetRawText()};",
    };

    /// <summary>True for null, false, 0 and the empty string.</summary>
    public bool IsDefault => Fingerprint is "null;" or "false;" or "0;" or "\"0:";

    /// <summary>The value of a member; null if there is none.</summary>
    public JsonTree? this[string name]
    {
        get
        {
            _valuesByName ??= Members.ToDictionary(member => member.Name, member => member.Value, StringComparer.Ordinal);
            return _valuesByName.GetValueOrDefault(name);
        }
    }

    public static JsonTree ObjectOf(IEnumerable<JsonMember> members) => new(JsonValueKind.Object, default, [.. members], []);

    public static JsonTree ArrayOf(IEnumerable<JsonTree> items) => new(JsonValueKind.Array, default, [], [.. items]);

    /// <summary>Returns null if the bytes are not JSON.</summary>
    public static JsonTree? TryParse(ReadOnlyMemory<byte> json) => TryParse(json, json);

    /// <summary>Returns null if the bytes are not JSON.</summary>
    /// <param name="stored">The document.</param>
    /// <param name="aligned">The same document with the names of the application's type (<see cref="MemberNames.Align"/>).</param>
    public static JsonTree? TryParse(ReadOnlyMemory<byte> stored, ReadOnlyMemory<byte> aligned)
    {
        try
        {
            var root = RootOf(stored);
            return From(root, aligned.Span.SequenceEqual(stored.Span) ? root : RootOf(aligned));
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public bool IsEquivalentTo(JsonTree? other) => Fingerprint == other?.Fingerprint;

    /// <summary>Writes the value with the stored names.</summary>
    public ReadOnlyMemory<byte> ToUtf8()
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var writer = new Utf8JsonWriter(buffer, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
        WriteTo(writer);
        writer.Flush();
        return buffer.WrittenMemory;
    }

    private void WriteTo(Utf8JsonWriter writer)
    {
        switch (Kind)
        {
            case JsonValueKind.Object:
                writer.WriteStartObject();
                foreach (var member in Members)
                {
                    writer.WritePropertyName(member.StoredName);
                    member.Value.WriteTo(writer);
                }

                writer.WriteEndObject();
                break;
            case JsonValueKind.Array:
                writer.WriteStartArray();
                foreach (var item in Items) item.WriteTo(writer);
                writer.WriteEndArray();
                break;
            default:
                writer.WriteRawValue(_scalar.GetRawText(), skipInputValidation: true);
                break;
        }
    }

    private static JsonElement RootOf(ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json, Lenient);
        return document.RootElement.Clone();
    }

    private static JsonTree From(JsonElement stored, JsonElement aligned)
    {
        if (stored.ValueKind == JsonValueKind.Array) return ArrayOf(stored.EnumerateArray().Zip(aligned.EnumerateArray(), From));
        if (stored.ValueKind != JsonValueKind.Object) return new JsonTree(stored.ValueKind, stored, [], []);
        var members = stored.EnumerateObject()
            .Zip(aligned.EnumerateObject(), (one, renamed) => new JsonMember(renamed.Name, one.Name, From(one.Value, renamed.Value)));
        // Of members with the same name, a deserializer keeps the last.
        return ObjectOf(members.GroupBy(member => member.Name, (_, same) => same.Last()));
    }

    private static string FingerprintOf(JsonMember member) => FingerprintOf(member.Name) + member.Value.Fingerprint;

    private static string FingerprintOf(string text) => $"\"{text.Length}:{text}";

    private static string TextOf(JsonElement text)
    {
        try
        {
            return text.GetString()!;
        }
        catch (InvalidOperationException)
        {
            // JavaScript can store an unpaired surrogate.
            return text.GetRawText();
        }
    }
}
