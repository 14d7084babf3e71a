using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;

namespace AkkaKv.Node;

/// <summary>Consecutive elements of a collection, as exports and imports carry them. See "Collections" in src/Node/FORMAT.md.</summary>
/// <param name="Offset">The number of elements in the earlier parts. The first part replaces the key, and the others add to it.</param>
/// <param name="Elements">Each element is a few strings, such as a member and its score.</param>
internal sealed record CollectionPart(long Offset, IReadOnlyList<ReadOnlyMemory<byte>[]> Elements)
{
    /// <summary>The limit in exports.</summary>
    public const int MaximumElements = 256;

    /// <summary>The limit for a request. Elements in the order of the tree share their pages, so a part can have more.</summary>
    public const int MaximumSortedElements = 4096;

    /// <summary>A part exceeds this size only if it has a single element.</summary>
    private const int LargestTargetBytes = 512 * 1024;
    private const int TargetBytesPerElement = 512;

    /// <summary>True for every part but the last, so that an import can detect a truncated file.</summary>
    public bool HasMore { get; init; }

    /// <summary>True if later parts will add these members to a sorted set. A node may prepare its index, but adds nothing.</summary>
    public bool IsPreload { get; init; }

    /// <summary>Divides elements into parts.</summary>
    /// <param name="offset">The number of earlier elements.</param>
    /// <param name="elements">Consecutive elements.</param>
    /// <param name="hasMore">False if the collection ends with these elements. If there are none, an empty part marks its end.</param>
    /// <param name="countLimit">The most elements in a part. The limit on its size is proportional.</param>
    public static IEnumerable<CollectionPart> Split(
        long offset, IEnumerable<ReadOnlyMemory<byte>[]> elements, bool hasMore, int countLimit = MaximumElements)
    {
        var targetBytes = Math.Min(countLimit * TargetBytesPerElement, LargestTargetBytes);
        var (part, bytes) = (new List<ReadOnlyMemory<byte>[]>(), 0);
        foreach (var element in elements)
        {
            var size = element.Sum(text => text.Length + sizeof(int));
            if (part.Count == countLimit || (part.Count > 0 && bytes + size > targetBytes))
            {
                yield return new CollectionPart(offset, part) { HasMore = true };
                (offset, part, bytes) = (offset + part.Count, [], 0);
            }

            part.Add(element);
            bytes += size;
        }

        if (part.Count > 0 || (offset > 0 && !hasMore)) yield return new CollectionPart(offset, part) { HasMore = hasMore };
    }

    /// <exception cref="FormatException">The text is not a part.</exception>
    public static CollectionPart Decode(ReadOnlyMemory<byte> text)
    {
        try
        {
            using var json = JsonDocument.Parse(text);
            return Decode(json.RootElement, MaximumElements);
        }
        catch (JsonException e)
        {
            throw new FormatException("a part of a collection must be valid JSON", e);
        }
    }

    /// <exception cref="FormatException">The JSON is not a part.</exception>
    public static CollectionPart Decode(JsonElement json, int countLimit)
    {
        try
        {
            var (offset, elements) = (json.GetProperty("offset").GetInt64(), json.GetProperty("elements"));
            var (count, hasMore) = (elements.GetArrayLength(), json.TryGetProperty("more", out var more) && more.GetBoolean());
            if (offset < 0 || count > countLimit || (count == 0 && (offset == 0 || hasMore)))
                throw new FormatException($"a part must have 1 to {countLimit} elements, and an offset that is not negative");
            var isPreload = json.TryGetProperty("preload", out var preload) && preload.GetBoolean();
            if (isPreload && (offset == 0 || !hasMore)) throw new FormatException("the first and the last part cannot have \"preload\"");
            return new(offset, DecodeElements(elements)) { HasMore = hasMore, IsPreload = isPreload };
        }
        catch (Exception e) when (e is InvalidOperationException or KeyNotFoundException)
        {
            throw new FormatException(
                "a part must have an \"offset\", \"elements\" that are lists of strings, and optionally a Boolean \"more\"", e);
        }
    }

    /// <summary>Decodes a list of elements. It throws the exceptions of <see cref="JsonElement"/>.</summary>
    public static List<ReadOnlyMemory<byte>[]> DecodeElements(JsonElement elements) =>
        [.. elements.EnumerateArray().Select(element => element.EnumerateArray().Select(ReadString).ToArray())];

    /// <summary>Encodes an object whose last property is a list of elements.</summary>
    public static byte[] Encode(Action<Utf8JsonWriter> writeProperties, string name, IEnumerable<ReadOnlyMemory<byte>[]> elements)
    {
        var output = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(output, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
        {
            json.WriteStartObject();
            writeProperties(json);
            json.WriteStartArray(name);
            foreach (var element in elements)
            {
                json.WriteStartArray();
                foreach (var text in element) WriteString(json, text.Span);
                json.WriteEndArray();
            }

            json.WriteEndArray();
            json.WriteEndObject();
        }

        return output.WrittenSpan.ToArray();
    }

    public byte[] Encode() => Encode(json =>
    {
        json.WriteNumber("offset", Offset);
        if (HasMore) json.WriteBoolean("more", true);
        if (IsPreload) json.WriteBoolean("preload", true);
    }, "elements", Elements);

    private static ReadOnlyMemory<byte> ReadString(JsonElement text) => text.ValueKind == JsonValueKind.String
        ? System.Text.Encoding.UTF8.GetBytes(text.GetString()!)
        : text.GetProperty("base64").GetBytesFromBase64();

    private static void WriteString(Utf8JsonWriter json, ReadOnlySpan<byte> text)
    {
        if (Utf8.IsValid(text) && !text.ContainsAnyInRange((byte)0, (byte)8))
        {
            json.WriteStringValue(text);
            return;
        }

        json.WriteStartObject();
        json.WriteBase64String("base64", text);
        json.WriteEndObject();
    }
}
