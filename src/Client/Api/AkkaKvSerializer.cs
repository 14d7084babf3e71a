using System.Buffers;
using System.Text.Json;

namespace AkkaKv;

/// <summary>Turns values into bytes and back. Strings and bytes never come here: they are stored as they are.</summary>
public abstract class AkkaKvSerializer
{
    /// <summary>The media type that is stored with each value, such as <c>application/json</c>; empty for none.</summary>
    public abstract string ContentType { get; }

    /// <summary>JSON with the settings that a generated <see cref="System.Text.Json.Serialization.JsonSerializerContext"/> has too.</summary>
    internal static AkkaKvSerializer Default { get; } = new JsonValueSerializer(new JsonSerializerOptions());

    /// <summary>JSON. A trimmed application passes the options of a generated context: <c>MyContext.Default.Options</c>.</summary>
    /// <remarks>
    /// Public fields are always included. A value that would lose data is rejected with <see cref="NotSupportedException"/>.
    /// </remarks>
    public static AkkaKvSerializer Json(JsonSerializerOptions options) => new JsonValueSerializer(options);

    /// <summary>Writes a value.</summary>
    public abstract void Serialize<T>(IBufferWriter<byte> target, T value);

    /// <summary>Reads a value.</summary>
    public abstract T Deserialize<T>(ReadOnlySpan<byte> source);
}
