using System.Buffers;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Converts a query's argument to the JSON that a stored field of the same type has.</summary>
internal static class IndexValueCodec
{
    /// <exception cref="ArgumentException">The JSON is not a string, number or Boolean.</exception>
    /// <exception cref="NotSupportedException">No JSON metadata was generated for the type.</exception>
    public static IndexValue Encode(
        AkkaKvSerializer serializer, object value, [CallerArgumentExpression(nameof(value))] string? parameter = null)
    {
        if (value is IndexValue given) return given;
        if (value is string text) return IndexValue.FromString(text);
        return IndexValue.TryFromJson(JsonOf(serializer, value)) ?? throw new ArgumentException(
            $"An index has only strings, numbers and Booleans, but this {value.GetType()} is serialized as something else. "
            + "Pass the value of the indexed field.",
            parameter);
    }

    private static string JsonOf(AkkaKvSerializer serializer, object value)
    {
        if (serializer is not JsonValueSerializer && serializer.ContentType.Contains("json", StringComparison.OrdinalIgnoreCase))
        {
            var buffer = new ArrayBufferWriter<byte>();
            serializer.Serialize(buffer, value);
            return Encoding.UTF8.GetString(buffer.WrittenSpan);
        }

        // Generated metadata covers only the stored types, so it may lack int although the field is a long.
        return ValueCodec.JsonOf(serializer).TrySerializeObject(value) ?? value switch
        {
            bool flag => flag ? "true" : "false",
            sbyte or byte or short or ushort or int or uint or long or ulong or float or double or decimal =>
                Convert.ToString(value, CultureInfo.InvariantCulture)!,
            _ => throw new NotSupportedException(JsonValueSerializer.MissingMetadata(value.GetType())),
        };
    }
}
