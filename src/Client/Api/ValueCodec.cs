using System.Buffers;
using System.Text;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Encodes values. Strings and bytes are stored unchanged; other types use the client's serializer.</summary>
internal static class ValueCodec
{
    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>Encodes a value, with its media type.</summary>
    /// <exception cref="ArgumentException">The value is null, an unawaited task, or a string that is not valid Unicode.</exception>
    public static (ReadOnlyMemory<byte> Bytes, string ContentType) Encode<T>(AkkaKvSerializer serializer, T value)
    {
        RejectNonValue(value);
        switch (value)
        {
            case null:
                throw new ArgumentNullException(nameof(value), "A value cannot be null. Use DeleteAsync to remove one.");
            case string text when typeof(T) == typeof(string):
                return (UnicodeText.ToUtf8(text, nameof(value)), "");
            case byte[] bytes when typeof(T) == typeof(byte[]):
                return (bytes, "");
            case ReadOnlyMemory<byte> bytes:
                return (bytes, "");
            case Memory<byte> bytes when StoresBuffersUnchanged<T>(serializer):
                return (bytes, "");
            case ArraySegment<byte> bytes when StoresBuffersUnchanged<T>(serializer):
                return (bytes.AsMemory(), "");
            default:
                var buffer = new ArrayBufferWriter<byte>();
                serializer.Serialize(buffer, value);
                return (buffer.WrittenMemory, serializer.ContentType);
        }
    }

    /// <exception cref="ArgumentException">The value is an unawaited task.</exception>
    /// <exception cref="NotSupportedException">The value is one of the client's own objects.</exception>
    public static void RejectNonValue<T>(T value)
    {
        if (value is null or string or byte[]) return;
        var type = value.GetType();
        if (ClientTypes.IsTask(type)) throw new ArgumentException("The value is a task. Await it, and store its result.", nameof(value));
        if (!ClientTypes.Contains(type)) return;
        throw new NotSupportedException(
            $"{type} is a type of the client, not a value. For an entry or a result, pass its Value. Pass options after the value.");
    }

    /// <summary>Decodes a value.</summary>
    /// <exception cref="AkkaKvException">The bytes are not a valid <typeparamref name="T"/>.</exception>
    public static T Decode<T>(AkkaKvSerializer serializer, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> bytes, string contentType)
    {
        try
        {
            if (typeof(T) == typeof(string)) return (T)(object)Strict.GetString(bytes.Span);
            if (typeof(T) == typeof(byte[])) return (T)(object)bytes.ToArray();
            if (Is<T, ReadOnlyMemory<byte>>()) return (T)(object)bytes;
            if (IsBuffer<T>()) return DecodeBuffer<T>(serializer, bytes, contentType);
            if (!Is<T, JsonElement>() && contentType.StartsWith("application/vnd.akkakv.collection.", StringComparison.Ordinal))
                throw new FormatException("The key holds a Redis collection, and a read returns only its summary.");
            if (MergeableTypes.Of(contentType) is not null) return JsonOf(serializer).Deserialize<T>(bytes.Span);
            if (!HashValue.IsHash(contentType)) return serializer.Deserialize<T>(bytes.Span);
            return JsonOf(serializer).Deserialize<T>(JsonOf(serializer).HashToJson<T>(bytes).Span);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The application's constructors, setters and serializer can throw anything.
            throw new AkkaKvException(
                new BadRequest($"The value cannot be read as {typeof(T)}: {e.Message} Read it as the type that was stored, or as byte[]."),
                KeyText.Of(key),
                e);
        }
    }

    /// <summary>Earlier releases passed these types to the serializer. The content type distinguishes such values from raw bytes.</summary>
    private static T DecodeBuffer<T>(AkkaKvSerializer serializer, ReadOnlyMemory<byte> bytes, string contentType)
    {
        var isJson = contentType.Split(';')[0].Trim().Equals(JsonOf(serializer).ContentType, StringComparison.OrdinalIgnoreCase);
        if (!isJson && contentType != serializer.ContentType) return Wrap(bytes.ToArray());
        try
        {
            return (contentType == serializer.ContentType ? serializer : JsonOf(serializer)).Deserialize<T>(bytes.Span);
        }
        catch (NotSupportedException) when (isJson)
        {
            // System.Text.Json writes an ArraySegment as an array of numbers, but cannot read one.
            using var json = JsonDocument.Parse(bytes);
            return json.RootElement is { ValueKind: JsonValueKind.Array } array
                && array.EnumerateArray().All(item => item.ValueKind == JsonValueKind.Number)
                ? Wrap([.. array.EnumerateArray().Select(item => item.GetByte())])
                : throw new JsonException("The JSON is not an array of bytes.");
        }

        static T Wrap(byte[] copy) => Is<T, Memory<byte>>() ? (T)(object)copy.AsMemory() : (T)(object)new ArraySegment<byte>(copy);
    }

    /// <summary>Without a content type, a serializer's earlier output could not be distinguished from raw bytes.</summary>
    private static bool StoresBuffersUnchanged<T>(AkkaKvSerializer serializer) =>
        IsBuffer<T>() && serializer is not ({ ContentType: "" } or JsonValueSerializer { IsPlain: true });

    /// <summary>True for the types that are read as the stored bytes.</summary>
    public static bool IsRaw<T>() =>
        typeof(T) == typeof(string) || typeof(T) == typeof(byte[]) || Is<T, ReadOnlyMemory<byte>>() || IsBuffer<T>();

    public static bool IsBuffer<T>() => Is<T, Memory<byte>>() || Is<T, ArraySegment<byte>>();

    private static bool Is<T, TStruct>()
        where TStruct : struct => typeof(T) == typeof(TStruct) || typeof(T) == typeof(TStruct?);

    /// <summary>Hashes and mergeable values are JSON, whichever serializer the client uses for its own values.</summary>
    public static JsonValueSerializer JsonOf(AkkaKvSerializer serializer) =>
        serializer as JsonValueSerializer ?? (JsonValueSerializer)AkkaKvSerializer.Default;
}
