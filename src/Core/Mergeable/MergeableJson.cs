using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace AkkaKv.Protocol;

/// <summary>Converts counters, sets and maps to and from the JSON that clients see. Strong keys store only this form.</summary>
internal static class MergeableJson
{
    /// <summary>With the map around it, a field stays within the default limit of common parsers.</summary>
    public const int FieldDepthLimit = 63;

    /// <summary>Leaves 128-bit sums ample room.</summary>
    private const int LongestNumberBytes = 32;
    private const int EscapeBytes = 6;

    private static readonly SearchValues<byte> Escaped =
        SearchValues.Create([.. Enumerable.Range(0, ' ').Select(code => (byte)code), (byte)'"', (byte)'\\']);

    /// <summary>Applies an update to a value that has no concurrent writers.</summary>
    /// <param name="stored">The stored JSON and its content type; null if the key has no value.</param>
    /// <param name="update">The update.</param>
    /// <param name="valueBytesLimit">The largest size to which the JSON may grow.</param>
    public static (byte[]? Json, RequestFailure? Failure) Apply(
        (ReadOnlyMemory<byte> Json, string ContentType)? stored, MergeableUpdate update, int valueBytesLimit)
    {
        var before = stored is var (json, contentType) ? TryRead(update.Type, json, contentType) : new MergeableState(update.Type);
        if (before is null) return (null, update.Type.MismatchWith([stored!.Value.ContentType]));

        if (update is UpdateCounter counter)
        {
            var sum = before.Number + counter.Add;
            return MergeableLimits.CheckSum(before.Number, sum) is { } overflow ? (null, overflow) : (Render(sum), null);
        }

        var kept = ElementEdits.Remove(before.Elements, ElementEdits.RemovedNames(update), _ => true);
        var after = Render(before with { Elements = ElementEdits.Put(kept, ElementEdits.Written(update, default, default)) });
        var tooLarge = MergeableLimits.CheckSize(stored?.Json.Length ?? 0, after.Length, valueBytesLimit);
        return tooLarge is null ? (after, null) : (null, tooLarge);
    }

    /// <summary>The JSON of a value without contents.</summary>
    public static byte[] Empty(MergeableType type) => Render(new MergeableState(type));

    public static byte[] Render(MergeableState state)
    {
        if (state.Type == MergeableType.Counter) return Render(state.Number);
        var json = new byte[Measure(state)];
        var writer = new WireWriter(json);
        WriteElements(ref writer, state);
        return json;
    }

    /// <summary>The size of the JSON of a set or map.</summary>
    public static int Measure(MergeableState state)
    {
        var size = default(WireWriter);
        WriteElements(ref size, state);
        return size.Length;
    }

    /// <summary>False if the JSON of an encoded set or map is certainly within a size. Only escapes make JSON the larger form.</summary>
    public static bool MayExceed(ReadOnlySpan<byte> state, int bytes) =>
        (long)state.Length * EscapeBytes > bytes && state.Length + ((long)CountEscaped(state) * (EscapeBytes - 1)) > bytes;

    /// <summary>The state in which one write has added everything in the JSON; null if that is not a value of the type.</summary>
    public static MergeableState? TryParse(MergeableType type, ReadOnlyMemory<byte> json, Dot dot, HybridTimestamp timestamp)
    {
        var template = new Element(default, dot, type == MergeableType.Set ? default : timestamp, default);
        var elements = type == MergeableType.Counter ? TryParseCounter(json, template) : TryParseElements(type, json, template);
        return elements is null ? null : new MergeableState(type) { Elements = elements, Lineage = Lineage.Of(dot) };
    }

    /// <summary>Null unless a value has the type. Any plain integer is a counter.</summary>
    private static MergeableState? TryRead(MergeableType type, ReadOnlyMemory<byte> value, string contentType)
    {
        if (MergeableTypes.Of(contentType) is { } stored) return stored == type ? TryParse(type, value, default, default) : null;
        if (type != MergeableType.Counter || NumberText.Parse(value.Span) is not { } integer) return null;
        return TryParse(type, NumberText.ToBytes(integer), default, default);
    }

    private static int CountEscaped(ReadOnlySpan<byte> state)
    {
        var count = 0;
        foreach (var value in state)
        {
            if (Escaped.Contains(value)) count++;
        }

        return count;
    }

    public static bool TryParseNumber(ReadOnlySpan<byte> json, out Int128 number)
    {
        number = 0;
        return json.Length <= LongestNumberBytes && Int128.TryParse(json, NumberStyles.Integer, CultureInfo.InvariantCulture, out number);
    }

    public static bool IsFieldValue(ReadOnlySpan<byte> json)
    {
        try
        {
            var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = FieldDepthLimit });
            return Utf8.IsValid(json) && reader.Read() && reader.TrySkip() && !reader.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static byte[] Render(Int128 number) => Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture));

    private static void WriteElements(ref WireWriter writer, MergeableState state)
    {
        var isMap = state.Type == MergeableType.Map;
        writer.Raw(isMap ? "{"u8 : "["u8);
        ReadOnlySpan<Element> rest = state.Elements;
        while (!rest.IsEmpty)
        {
            if (rest.Length < state.Elements.Length) writer.Raw(","u8);
            var concurrent = Element.Leading(rest, rest[0].Name.Span);
            WriteString(ref writer, rest[0].Name.Span);
            if (isMap)
            {
                writer.Raw(":"u8);
                writer.Raw(Element.Winner(concurrent).Value.Span);
            }

            rest = rest[concurrent.Length..];
        }

        writer.Raw(isMap ? "}"u8 : "]"u8);
    }

    /// <summary>Escapes only what JSON requires. System.Text.Json would also escape emoji, at three times the size.</summary>
    private static void WriteString(ref WireWriter writer, ReadOnlySpan<byte> text)
    {
        writer.Raw("\""u8);
        for (var index = text.IndexOfAny(Escaped); index >= 0; index = text.IndexOfAny(Escaped))
        {
            writer.Raw(text[..index]);
            var special = text[index];
            if (special >= ' ') writer.Raw([(byte)'\\', special]);
            else writer.Raw([.. "\\u00"u8, "01"u8[special / 16], "0123456789abcdef"u8[special % 16]]);
            text = text[(index + 1)..];
        }

        writer.Raw(text);
        writer.Raw("\""u8);
    }

    private static Element[]? TryParseCounter(ReadOnlyMemory<byte> json, Element template) =>
        TryParseNumber(json.Span, out _) ? [template with { Value = json }] : null;

    private static Element[]? TryParseElements(MergeableType type, ReadOnlyMemory<byte> json, Element template)
    {
        var isMap = type == MergeableType.Map;
        List<Element> elements = [];
        try
        {
            var reader = new Utf8JsonReader(json.Span);
            if (!Utf8.IsValid(json.Span) || !reader.Read()) return null;
            if (reader.TokenType != (isMap ? JsonTokenType.StartObject : JsonTokenType.StartArray)) return null;
            while (reader.Read() && reader.TokenType is JsonTokenType.String or JsonTokenType.PropertyName)
            {
                var name = ReadText(ref reader, json);
                elements.Add(template with { Name = name, Value = isMap ? ReadValue(ref reader, json) : default });
            }

            var isComplete = reader.TokenType is JsonTokenType.EndArray or JsonTokenType.EndObject && !reader.Read();
            return isComplete ? ElementEdits.LastOfEachName(elements) : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The second exception reports an escaped surrogate without its partner.
            return null;
        }
    }

    private static ReadOnlyMemory<byte> ReadText(ref Utf8JsonReader reader, ReadOnlyMemory<byte> json)
    {
        if (!reader.ValueIsEscaped) return json.Slice((int)reader.TokenStartIndex + 1, reader.ValueSpan.Length);
        var text = new byte[reader.ValueSpan.Length];
        return text.AsMemory(0, reader.CopyString(text));
    }

    private static ReadOnlyMemory<byte> ReadValue(ref Utf8JsonReader reader, ReadOnlyMemory<byte> json)
    {
        reader.Read();
        var start = (int)reader.TokenStartIndex;
        reader.Skip();
        return json[start..(int)reader.BytesConsumed];
    }
}
