using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Fuzz;

/// <summary>A model of an indexed value, which is compared without its term. A number is an integer times a power of ten.</summary>
internal sealed record JsonScalar(TermKind Kind, BigInteger Integer, BigInteger Exponent, byte[] Utf8)
{
    /// <summary>The position of a nonzero number's first digit: 1 for units, 0 for tenths.</summary>
    public BigInteger Magnitude { get; private init; }

    public bool IsWithinExponentLimit => Integer.IsZero || BigInteger.Abs(Magnitude) < IndexTerm.ExponentLimit;

    /// <summary>Returns null unless the text is a JSON number, Boolean or Unicode string.</summary>
    public static JsonScalar? Parse(string json)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            return document.RootElement switch
            {
                { ValueKind: JsonValueKind.False } => new JsonScalar(TermKind.Boolean, 0, 0, []),
                { ValueKind: JsonValueKind.True } => new JsonScalar(TermKind.Boolean, 1, 0, []),
                { ValueKind: JsonValueKind.Number } number => OfNumber(number.GetRawText()),
                { ValueKind: JsonValueKind.String } text => OfString(text.GetString()!),
                _ => null,
            };
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>Returns -1, 0 or 1.</summary>
    public int CompareWith(JsonScalar other)
    {
        if (Kind != other.Kind) return Kind < other.Kind ? -1 : 1;
        if (Kind == TermKind.String) return Math.Sign(Utf8.AsSpan().SequenceCompareTo(other.Utf8));
        if (Integer.IsZero || Integer.Sign != other.Integer.Sign) return Math.Sign(Integer.Sign - other.Integer.Sign);
        if (Magnitude != other.Magnitude) return Integer.Sign * (Magnitude - other.Magnitude).Sign;
        var exponent = BigInteger.Min(Exponent, other.Exponent);
        return (ScaledTo(exponent) - other.ScaledTo(exponent)).Sign;
    }

    private static JsonScalar OfString(string text) => new(TermKind.String, 0, 0, Encoding.UTF8.GetBytes(text));

    private static JsonScalar OfNumber(string json)
    {
        var parts = json.Split('e', 'E');
        var digits = parts[0].Replace(".", "", StringComparison.Ordinal);
        var decimals = parts[0].Split('.') is [_, var fraction] ? fraction.Length : 0;
        var exponent = (parts is [_, var written] ? BigInteger.Parse(written, CultureInfo.InvariantCulture) : 0) - decimals;
        return new JsonScalar(TermKind.Number, BigInteger.Parse(digits, CultureInfo.InvariantCulture), exponent, [])
        {
            Magnitude = exponent + digits.TrimStart('-', '0').Length,
        };
    }

    private BigInteger ScaledTo(BigInteger exponent) => Integer * BigInteger.Pow(10, (int)(Exponent - exponent));
}
