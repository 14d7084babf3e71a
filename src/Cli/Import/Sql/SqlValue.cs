using System.Globalization;
using System.Text;

namespace AkkaKv.Cli;

/// <summary>Converts .NET values to fields, so that a type has the same format whichever database it comes from.</summary>
internal static class SqlValue
{
    private const string Timestamp = "yyyy-MM-dd'T'HH:mm:ss.FFFFFFF";

    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <exception cref="FormatException">The type is not supported, or the text is not valid Unicode.</exception>
    public static Field ToField(string column, object value) => value switch
    {
        string text => Text(column, text),
        byte[] bytes => new Field(column, FieldType.Binary, bytes),
        bool flag => new Field(column, FieldType.Json, flag ? "true"u8.ToArray() : "false"u8.ToArray()),
        float number when !float.IsFinite(number) => Formatted(column, number, null),
        double number when !double.IsFinite(number) => Formatted(column, number, null),
        byte or short or int or long or decimal or float or double => Field.OfNumber(column, (IFormattable)value),
        DateTime time => Formatted(column, time, time.Kind == DateTimeKind.Utc ? Timestamp + "'Z'" : Timestamp),
        DateTimeOffset time => Formatted(column, time, Timestamp + "zzz"),
        DateOnly or TimeOnly => Formatted(column, (IFormattable)value, "O"),
        TimeSpan or Guid => Formatted(column, (IFormattable)value, null),
        _ => throw Unsupported(column, value.GetType().Name),
    };

    public static Field Number(string column, string digits) => new(column, FieldType.Number, Encoding.UTF8.GetBytes(digits));

    public static FormatException Unsupported(string column, string type) =>
        new($"column \"{column}\" has the unsupported type {type}; cast it to text with --query");

    private static Field Formatted(string column, IFormattable value, string? format) =>
        Field.OfText(column, value.ToString(format, CultureInfo.InvariantCulture));

    private static Field Text(string column, string text)
    {
        try
        {
            return new Field(column, FieldType.Text, StrictUtf8.GetBytes(text));
        }
        catch (EncoderFallbackException exception)
        {
            throw new FormatException($"column \"{column}\" is not valid Unicode; cast it to a binary type with --query", exception);
        }
    }
}
