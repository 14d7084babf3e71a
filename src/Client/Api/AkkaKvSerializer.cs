using System.Buffers;
using System.Text.Json;

namespace AkkaKv;

/// <summary>Serializes and deserializes values. Strings and bytes bypass the serializer and are stored unchanged.</summary>
public abstract class AkkaKvSerializer
{
    /// <summary>The media type that is stored with each value, such as <c>application/json</c>; empty for none.</summary>
    public abstract string ContentType { get; }

    /// <summary>JSON with the same defaults as a generated <see cref="System.Text.Json.Serialization.JsonSerializerContext"/>.</summary>
    internal static AkkaKvSerializer Default { get; } = new JsonValueSerializer(new JsonSerializerOptions());

    /// <summary>
    /// Creates a JSON serializer. In a trimmed application, pass a generated context's options: <c>MyContext.Default.Options</c>.
    /// </summary>
    /// <remarks>
    /// Public fields are always included. A value that would lose data is rejected with <see cref="NotSupportedException"/>.
    /// </remarks>
    public static AkkaKvSerializer Json(JsonSerializerOptions options) => new JsonValueSerializer(options);

    /// <summary>Writes a value.</summary>
    public abstract void Serialize<T>(IBufferWriter<byte> target, T value);

    /// <summary>Reads a value.</summary>
    public abstract T Deserialize<T>(ReadOnlySpan<byte> source);
}
