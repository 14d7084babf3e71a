using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace AkkaKv.Protocol;

/// <summary>Finds the terms of a field in a JSON value. Of several properties with one name, the last counts, as in most parsers.</summary>
internal static class FieldReader
{
    /// <summary>Only the path is followed by recursion, so the depth of a value needs no limit.</summary>
    private static readonly JsonReaderOptions Options = new() { MaxDepth = int.MaxValue };

    /// <summary>Appends the terms in the order of the value, including duplicates. Appends none if the value is not JSON.</summary>
    public static void AddTerms(FieldPath path, ReadOnlySpan<byte> value, List<byte[]> terms)
    {
        if (Utf8.IsValid(value)) Read(path, value, terms, validates: true);
    }

    /// <summary>Like <see cref="AddTerms"/>, but may stop after the field. A value that only begins as JSON can then have terms.</summary>
    public static void AddLikelyTerms(FieldPath path, ReadOnlySpan<byte> value, List<byte[]> terms) =>
        Read(path, value, terms, validates: false);

    private static void Read(FieldPath path, ReadOnlySpan<byte> value, List<byte[]> terms, bool validates)
    {
        if (value.StartsWith(Encoding.UTF8.Preamble)) value = value[Encoding.UTF8.Preamble.Length..];

        // An exception for each binary or plain text value would slow down its writes.
        if (!MayBeJson(value.TrimStart(" \t\r\n"u8), path)) return;
        var before = terms.Count;
        try
        {
            var reader = new Utf8JsonReader(value, Options);
            reader.Read();
            if (!validates && reader.TokenType == JsonTokenType.StartObject) ReadObject(ref reader, path.Names.AsSpan(), terms, value);
            else ReadElements(ref reader, path.Names.AsSpan(), terms);

            // This throws if anything but white space follows.
            if (validates) reader.Read();
        }
        catch (JsonException)
        {
            terms.RemoveRange(before, terms.Count - before);
        }
    }

    private static bool MayBeJson(ReadOnlySpan<byte> value, FieldPath path) => value switch
    {
        [(byte)'{', ..] => !path.Names.IsEmpty,
        [(byte)'[', ..] => true,
        [(byte)'"' or (byte)'-' or (>= (byte)'0' and <= (byte)'9'), ..] => path.Names.IsEmpty,
        _ => path.Names.IsEmpty && (value.StartsWith("true"u8) || value.StartsWith("false"u8)),
    };

    /// <summary>Reads one value, or each element of an array and of the arrays in it.</summary>
    private static void ReadElements(ref Utf8JsonReader reader, ReadOnlySpan<byte[]> names, List<byte[]> terms)
    {
        var openArrays = 0;
        do
        {
            if (reader.TokenType == JsonTokenType.StartArray) openArrays++;
            else if (reader.TokenType == JsonTokenType.EndArray) openArrays--;
            else ReadValue(ref reader, names, terms);
        }
        while (openArrays > 0 && reader.Read());
    }

    private static void ReadValue(ref Utf8JsonReader reader, ReadOnlySpan<byte[]> names, List<byte[]> terms)
    {
        if (!names.IsEmpty && reader.TokenType == JsonTokenType.StartObject) ReadObject(ref reader, names, terms, unvalidated: []);
        else if (names.IsEmpty && IndexTerm.Of(ref reader) is { } term) terms.Add(term);
        else reader.Skip();
    }

    /// <summary>Reads an object. If the reader's input is given, stops when the name cannot occur again in it.</summary>
    private static void ReadObject(
        ref Utf8JsonReader reader, ReadOnlySpan<byte[]> names, List<byte[]> terms, scoped ReadOnlySpan<byte> unvalidated)
    {
        var before = terms.Count;
        var mayStop = !unvalidated.IsEmpty;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var isWanted = HasName(ref reader, names[0]);
            reader.Read();
            if (!isWanted)
            {
                reader.Skip();
                continue;
            }

            terms.RemoveRange(before, terms.Count - before);
            ReadElements(ref reader, names[1..], terms);
            if (mayStop && !MayOccur(names[0], unvalidated[(int)reader.BytesConsumed..])) return;
            mayStop = false;
        }
    }

    private static bool MayOccur(ReadOnlySpan<byte> name, ReadOnlySpan<byte> rest) => rest.IndexOf(name) >= 0 || rest.Contains((byte)'\\');

    private static bool HasName(ref Utf8JsonReader reader, ReadOnlySpan<byte> name) =>
        (!reader.ValueIsEscaped || JsonEscapes.AreUnicode(reader.ValueSpan)) && reader.ValueTextEquals(name);
}
