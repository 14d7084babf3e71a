using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Numerics;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace AkkaKv.Protocol;

/// <summary>A string, number or Boolean to look up in an index. .NET strings, numbers and Booleans convert to it implicitly.</summary>
/// <remarks>Numbers are compared exactly, so <c>1.0</c> equals <c>1</c>. The string <c>"1"</c> is a different value.</remarks>
public sealed class IndexValue : IEquatable<IndexValue>
{
    /// <summary>The maximum size of a value's JSON, in UTF-8.</summary>
    public const int MaximumBytes = 64 * 1024;

    private IndexValue(string json, byte[] term)
    {
        Json = json;
        Term = term;
    }

    /// <summary>The value as JSON, so a string is in quotes.</summary>
    public string Json { get; }

    internal byte[] Term { get; }

    internal TermKind Kind => (TermKind)Term[0];

    /// <summary>Converts a string, whatever it looks like.</summary>
    [return: NotNullIfNotNull(nameof(value))]
    public static implicit operator IndexValue?(string? value) => value is null ? null : FromString(value);

    /// <summary>Converts a number.</summary>
    public static implicit operator IndexValue(int value) => FromJson(value.ToString(CultureInfo.InvariantCulture));

    /// <summary>Converts a number.</summary>
    public static implicit operator IndexValue(long value) => FromJson(value.ToString(CultureInfo.InvariantCulture));

    /// <summary>Converts a number.</summary>
    public static implicit operator IndexValue(ulong value) => FromJson(value.ToString(CultureInfo.InvariantCulture));

    /// <summary>Converts a number.</summary>
    public static implicit operator IndexValue(decimal value) => FromJson(value.ToString(CultureInfo.InvariantCulture));

    /// <summary>Converts a finite number to the digits that System.Text.Json writes for it.</summary>
    public static implicit operator IndexValue(float value) => FromFloatingPoint(value);

    /// <summary>Converts a finite number to the digits that System.Text.Json writes for it.</summary>
    public static implicit operator IndexValue(double value) => FromFloatingPoint(value);

    /// <summary>Converts a Boolean.</summary>
    public static implicit operator IndexValue(bool value) => FromJson(value ? "true" : "false");

    /// <summary>Creates a string, whatever it looks like.</summary>
    /// <exception cref="ArgumentException">The string is not valid Unicode.</exception>
    public static IndexValue FromString(string value)
    {
        ArgumentNullException.ThrowIfNull(value);
        var utf8 = UnicodeText.ToUtf8(value, nameof(value));
        var escaped = JsonEncodedText.Encode(utf8, JavaScriptEncoder.UnsafeRelaxedJsonEscaping);
        return new IndexValue($"\"{escaped}\"", IndexTerm.OfString(utf8)!);
    }

    /// <summary>Reads a JSON string, number or Boolean.</summary>
    /// <exception cref="ArgumentException">The text is anything else.</exception>
    public static IndexValue FromJson(string json)
    {
        ArgumentNullException.ThrowIfNull(json);
        return TryFromJson(json) ?? throw new ArgumentException("An index has only JSON strings, numbers and Booleans.", nameof(json));
    }

    /// <summary>
    /// Reads a value as the HTTP API and the CLI do. A JSON number, Boolean or quoted string means that value. Any other text is a string.
    /// </summary>
    /// <exception cref="ArgumentException">The text is not valid Unicode.</exception>
    public static IndexValue Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return (text.AsSpan().Trim().Length == text.Length ? TryFromJson(text) : null) ?? FromString(text);
    }

    /// <inheritdoc/>
    public bool Equals(IndexValue? other) => other is not null && Term.AsSpan().SequenceEqual(other.Term);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as IndexValue);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        var hash = default(HashCode);
        hash.AddBytes(Term);
        return hash.ToHashCode();
    }

    /// <summary>Returns <see cref="Json"/>.</summary>
    public override string ToString() => Json;

    internal static IndexValue? TryFromJson(string json)
    {
        var reader = new Utf8JsonReader(UnicodeText.ToUtf8(json, nameof(json)));
        try
        {
            return reader.Read() && IndexTerm.Of(ref reader) is { } term && !reader.Read() ? new IndexValue(json, term) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static IndexValue FromFloatingPoint<T>(T value)
        where T : IFloatingPoint<T> => T.IsFinite(value)
        ? FromJson(value.ToString(null, CultureInfo.InvariantCulture))
        : throw new ArgumentException("An index has only finite numbers. For a range without a bound, pass null.", nameof(value));
}
