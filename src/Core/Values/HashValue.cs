using System.Buffers;
using System.Buffers.Text;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace AkkaKv.Protocol;

/// <summary>A field of a hash. The name and the value are arbitrary bytes.</summary>
internal readonly record struct HashField(ReadOnlyMemory<byte> Name, ReadOnlyMemory<byte> Value)
{
    /// <summary>True if the value was read from a JSON number or boolean, and is written back as one.</summary>
    public bool IsLiteral { get; init; }
}

/// <summary>The fields of a hash, however it is stored.</summary>
internal interface IHash
{
    int Count { get; }

    /// <summary>The fields in insertion order.</summary>
    IEnumerable<HashField> Fields { get; }

    bool TryGet(ReadOnlyMemory<byte> name, out ReadOnlyMemory<byte> value);

    /// <summary>Adds a field at the end, or replaces its value in place. Returns true if the field is new.</summary>
    bool Set(ReadOnlyMemory<byte> name, ReadOnlyMemory<byte> value);

    /// <summary>Returns true if the field existed.</summary>
    bool Remove(ReadOnlyMemory<byte> name);
}

/// <summary>
/// A hash: fields in insertion order, stored as one JSON object (see "Hashes" in src/Node/FORMAT.md). It refers to the bytes that it is
/// given instead of copying them. Fields that were not changed are written back as they were read, so a JSON number stays a number.
/// Not thread-safe.
/// </summary>
internal sealed class HashValue : IHash
{
    public const string ContentType = "application/vnd.akkakv.hash+json";

    /// <summary>Up to this many fields, a linear search is cheaper than building an index.</summary>
    private const int LinearSearchLimit = 8;

    /// <summary>The control characters other than tab, line feed and carriage return. A value that contains one is binary.</summary>
    private static readonly SearchValues<byte> BinaryBytes =
        SearchValues.Create([.. Enumerable.Range(0, ' ').Where(code => code is not ('\t' or '\n' or '\r')).Select(code => (byte)code)]);

    private static readonly SearchValues<byte> EscapedBytes =
        SearchValues.Create([.. Enumerable.Range(0, ' ').Select(code => (byte)code), (byte)'"', (byte)'\\']);

    /// <summary>A removed field leaves a null, so that the positions in the index stay valid.</summary>
    private readonly List<Entry?> _entries = [];
    private Dictionary<ReadOnlyMemory<byte>, int>? _index;

    public int Count { get; private set; }

    public IEnumerable<HashField> Fields => _entries.Where(entry => entry.HasValue).Select(entry => entry!.Value.Field);

    private static ReadOnlySpan<byte> BinaryNamePrefix => "$base64:"u8;

    /// <summary>True if a value with this content type is a hash. Case and parameters are ignored.</summary>
    public static bool IsHash(ReadOnlySpan<char> contentType) =>
        contentType.StartsWith(ContentType, StringComparison.OrdinalIgnoreCase)
        && contentType[ContentType.Length..].TrimStart() is [] or [';', ..];

    /// <summary>Decodes a stored value, or describes what is wrong with it.</summary>
    public static bool TryDecode(ReadOnlyMemory<byte> json, [NotNullWhen(true)] out HashValue? hash, [NotNullWhen(false)] out string? error)
    {
        hash = new HashValue();
        try
        {
            error = Utf8.IsValid(json.Span)
                ? hash.ReadObject(json.Span.StartsWith(Encoding.UTF8.Preamble) ? json[Encoding.UTF8.Preamble.Length..] : json)
                : "it is not UTF-8";
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            // The reader throws InvalidOperationException for an unpaired surrogate.
            error = "it is not valid JSON";
        }

        if (error is not null) hash = null;
        return error is null;
    }

    public bool TryGet(ReadOnlyMemory<byte> name, out ReadOnlyMemory<byte> value)
    {
        var position = PositionOf(name);
        value = position < 0 ? default : _entries[position]!.Value.Field.Value;
        return position >= 0;
    }

    public bool Set(ReadOnlyMemory<byte> name, ReadOnlyMemory<byte> value) => Set(new HashField(name, value));

    public bool Set(HashField field) => Set(new Entry(field, default));

    public bool Remove(ReadOnlyMemory<byte> name)
    {
        var position = PositionOf(name);
        if (position < 0) return false;
        _entries[position] = null;
        _index?.Remove(name);
        Count--;
        return true;
    }

    /// <summary>Encodes the hash. Returns null, without allocating, if the result would be longer than the limit.</summary>
    public byte[]? Encode(int limitBytes = int.MaxValue)
    {
        var counter = default(Writer);
        WriteObject(ref counter);
        if (counter.Length > limitBytes) return null;
        var json = new byte[counter.Length];
        var writer = new Writer(json);
        WriteObject(ref writer);
        return json;
    }

    private static bool TryReadValue(ref Utf8JsonReader reader, ReadOnlyMemory<byte> json, out ReadOnlyMemory<byte> value)
    {
        value = default;
        switch (reader.TokenType)
        {
            case JsonTokenType.String:
                value = ReadString(ref reader, json);
                return true;
            case JsonTokenType.Number or JsonTokenType.True or JsonTokenType.False:
                value = json.Slice((int)reader.TokenStartIndex, reader.ValueSpan.Length);
                return true;
            case JsonTokenType.StartObject:
                return reader.Read() && reader.TokenType == JsonTokenType.PropertyName && reader.ValueTextEquals("base64"u8)
                    && reader.Read() && reader.TokenType == JsonTokenType.String
                    && TryDecodeBase64(ReadString(ref reader, json).Span, out value)
                    && reader.Read() && reader.TokenType == JsonTokenType.EndObject;
            default:
                return false;
        }
    }

    private static ReadOnlyMemory<byte> ReadString(ref Utf8JsonReader reader, ReadOnlyMemory<byte> json)
    {
        if (!reader.ValueIsEscaped) return json.Slice((int)reader.TokenStartIndex + 1, reader.ValueSpan.Length);
        var text = new byte[reader.ValueSpan.Length];
        return text.AsMemory(0, reader.CopyString(text));
    }

    private static bool TryDecodeBase64(ReadOnlySpan<byte> text, out ReadOnlyMemory<byte> bytes)
    {
        var buffer = new byte[Base64.GetMaxDecodedFromUtf8Length(text.Length)];
        var status = Base64.DecodeFromUtf8(text, buffer, out _, out var length);
        bytes = buffer.AsMemory(0, length);
        return status == OperationStatus.Done;
    }

    private static void WriteField(ref Writer writer, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value, bool isLiteral)
    {
        writer.Write("\""u8);
        if (Utf8.IsValid(name) && !name.StartsWith(BinaryNamePrefix))
        {
            writer.WriteEscaped(name);
        }
        else
        {
            writer.Write(BinaryNamePrefix);
            writer.WriteBase64(name);
        }

        if (isLiteral)
        {
            writer.Write("\":"u8);
            writer.Write(value);
        }
        else if (!value.ContainsAny(BinaryBytes) && Utf8.IsValid(value))
        {
            writer.Write("\":\""u8);
            writer.WriteEscaped(value);
            writer.Write("\""u8);
        }
        else
        {
            writer.Write("\":{\"base64\":\""u8);
            writer.WriteBase64(value);
            writer.Write("\"}"u8);
        }
    }

    private string? ReadObject(ReadOnlyMemory<byte> json)
    {
        var reader = new Utf8JsonReader(json.Span);
        if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject) return "it is not a JSON object";
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var start = (int)reader.TokenStartIndex;
            var name = ReadString(ref reader, json);
            if (name.Span.StartsWith(BinaryNamePrefix) && !TryDecodeBase64(name.Span[BinaryNamePrefix.Length..], out name))
                return $"the name of field {Count + 1} starts with $base64: but is not Base64";
            if (!reader.Read() || !TryReadValue(ref reader, json, out var value))
                return $"field {Count + 1} is not a string, a number, a boolean or {{\"base64\":\"...\"}}";
            var isLiteral = reader.TokenType is JsonTokenType.Number or JsonTokenType.True or JsonTokenType.False;
            if (!Set(new Entry(new HashField(name, value) { IsLiteral = isLiteral }, json[start..(int)reader.BytesConsumed])))
                return $"field {Count + 1} repeats the name of an earlier field";
        }

        return reader.Read() ? "it is not valid JSON" : null;
    }

    private void WriteObject(ref Writer writer)
    {
        writer.Write("{"u8);
        foreach (var slot in _entries)
        {
            if (slot is not { } entry) continue;
            if (writer.Length > 1) writer.Write(","u8);
            if (entry.Json.IsEmpty) WriteField(ref writer, entry.Field.Name.Span, entry.Field.Value.Span, entry.Field.IsLiteral);
            else writer.Write(entry.Json.Span);
        }

        writer.Write("}"u8);
    }

    private bool Set(Entry entry)
    {
        var position = PositionOf(entry.Field.Name);
        if (position >= 0)
        {
            _entries[position] = entry;
            return false;
        }

        _index?.Add(entry.Field.Name, _entries.Count);
        _entries.Add(entry);
        Count++;
        return true;
    }

    private int PositionOf(ReadOnlyMemory<byte> name)
    {
        if (_entries.Count > LinearSearchLimit) return (_index ??= BuildIndex()).GetValueOrDefault(name, -1);
        for (var position = 0; position < _entries.Count; position++)
        {
            if (_entries[position] is { } entry && entry.Field.Name.Span.SequenceEqual(name.Span)) return position;
        }

        return -1;
    }

    private Dictionary<ReadOnlyMemory<byte>, int> BuildIndex()
    {
        var index = new Dictionary<ReadOnlyMemory<byte>, int>(KeyComparer.Instance);
        for (var position = 0; position < _entries.Count; position++)
        {
            if (_entries[position] is { } entry) index.Add(entry.Field.Name, position);
        }

        return index;
    }

    /// <summary>A field, and the JSON member that it was decoded from. The member is empty if the field has been set since.</summary>
    private readonly record struct Entry(HashField Field, ReadOnlyMemory<byte> Json);

    /// <summary>
    /// Writes JSON text, or only measures it if there is no target. The encoders of <see cref="Utf8JsonWriter"/> all escape emoji and other
    /// non-ASCII text.
    /// </summary>
    private ref struct Writer(Span<byte> target)
    {
        private readonly Span<byte> _target = target;

        public long Length { get; private set; }

        public void Write(scoped ReadOnlySpan<byte> bytes)
        {
            if (!_target.IsEmpty) bytes.CopyTo(_target[(int)Length..]);
            Length += bytes.Length;
        }

        public void WriteBase64(ReadOnlySpan<byte> bytes)
        {
            if (!_target.IsEmpty) Base64.EncodeToUtf8(bytes, _target[(int)Length..], out _, out _);
            Length += Base64.GetMaxEncodedToUtf8Length(bytes.Length);
        }

        public void WriteEscaped(ReadOnlySpan<byte> text)
        {
            while (text.IndexOfAny(EscapedBytes) is >= 0 and var position)
            {
                Write(text[..position]);
                var code = text[position];
                var shortForm = "\"\\\t\n\r"u8.IndexOf(code);
                if (shortForm >= 0) Write([(byte)'\\', "\"\\tnr"u8[shortForm]]);
                else Write([.. "\\u00"u8, (byte)('0' + (code >> 4)), "0123456789abcdef"u8[code & 15]]);
                text = text[(position + 1)..];
            }

            Write(text);
        }
    }
}
