using System.Buffers;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Serializes and deserializes values. Strings and bytes bypass the serializer and are stored unchanged.</summary>
public abstract class AkkaKvSerializer
{
    /// <summary>The media type that is stored with each value, such as <c>application/json</c>; empty for none.</summary>
    public abstract string ContentType { get; }

    /// <summary>JSON with the same defaults as a generated <see cref="System.Text.Json.Serialization.JsonSerializerContext"/>.</summary>
    internal static AkkaKvSerializer Default { get; } = Json(new JsonSerializerOptions());

    /// <summary>
    /// Creates a JSON serializer. In a trimmed application, pass a generated context's options: <c>MyContext.Default.Options</c>.
    /// </summary>
    /// <remarks>
    /// Public fields that hold data are included, and read-only members are restored. A value that would lose data is rejected with
    /// <see cref="NotSupportedException"/>. The <see cref="AppContext"/> switch <c>AkkaKv.PlainJson</c> selects <see cref="PlainJson"/>.
    /// </remarks>
    public static AkkaKvSerializer Json(JsonSerializerOptions options) => new JsonValueSerializer(options, StoredJson.IsPlainByDefault);

    /// <summary>
    /// Creates a serializer that follows only System.Text.Json's own rules, as version 0.1.0 did. By default, it skips fields and the
    /// members of derived types, and does not restore read-only members. It does not check whether data is lost.
    /// </summary>
    /// <param name="options">The options; null for the defaults.</param>
    public static AkkaKvSerializer PlainJson(JsonSerializerOptions? options = null) =>
        new JsonValueSerializer(options ?? new JsonSerializerOptions(), isPlain: true);

    /// <summary>Writes a value.</summary>
    public abstract void Serialize<T>(IBufferWriter<byte> target, T value);

    /// <summary>Reads a value.</summary>
    public abstract T Deserialize<T>(ReadOnlySpan<byte> source);
}
