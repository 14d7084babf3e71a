using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Npgsql.PostgresTypes;

namespace AkkaKv.Cli;

/// <summary>Converts PostgreSQL's text output to fields. A value without an exact conversion keeps the text that the server sent.</summary>
internal static partial class PostgresText
{
    private const string Timestamp = "yyyy-MM-dd HH:mm:ss.FFFFFF";

    private static readonly string[] ZonedTimestamps = [Timestamp + "zz", Timestamp + "zzz"];

    private static CultureInfo Invariant => CultureInfo.InvariantCulture;

    public static Field ToField(string name, string text, PostgresType type) => type switch
    {
        PostgresDomainType domain => ToField(name, text, domain.BaseType),
        // JSON cannot represent explicit bounds ([0:1]={a,b}), so those arrays remain text.
        PostgresArrayType array when text.StartsWith('{') => ToArray(name, text, array.Element),
        { Namespace: "pg_catalog" } => ToScalar(name, text, type.InternalName),
        _ => Field.OfText(name, text),
    };

    private static Field ToScalar(string name, string text, string type) => type switch
    {
        "json" or "jsonb" => new Field(name, FieldType.Json, Encoding.UTF8.GetBytes(text)),
        // NaN and Infinity are not JSON numbers.
        "int2" or "int4" or "int8" or "oid" or "numeric" when char.IsAsciiDigit(text[^1]) => SqlValue.Number(name, text),
        _ => SqlValue.ToField(name, Parse(text, type)),
    };

    private static object Parse(string text, string type) => type switch
    {
        "bool" => text == "t",
        "bit" when text.Length == 1 => text == "1",
        "bytea" => Convert.FromHexString(text.AsSpan(2)),
        "float4" => float.Parse(text, Invariant),
        "float8" => double.Parse(text, Invariant),
        "money" when Dollars().IsMatch(text) => decimal.Parse(text.Replace("$", "", StringComparison.Ordinal), Invariant),
        // TimeOnly would turn the end of the day into its start.
        "time" when text == "24:00:00" => text,
        "time" when TimeOnly.TryParseExact(text, "HH:mm:ss.FFFFFF", Invariant, DateTimeStyles.None, out var time) => time,
        "timestamp" when DateTime.TryParseExact(text, Timestamp, Invariant, DateTimeStyles.None, out var local) => local,
        "timestamptz" when DateTimeOffset.TryParseExact(text, ZonedTimestamps, Invariant, DateTimeStyles.None, out var zoned) =>
            zoned.UtcDateTime,
        "interval" when FixedInterval().Match(text) is { Success: true } interval => ToTimeSpan(interval),
        _ => text,
    };

    private static TimeSpan ToTimeSpan(Match interval)
    {
        var clock = (Part("hours") * 3600 + Part("minutes") * 60 + Part("seconds")) * (interval.Groups["sign"].Value == "-" ? -1 : 1);
        return TimeSpan.FromTicks((long)((Part("days") * TimeSpan.SecondsPerDay + clock) * TimeSpan.TicksPerSecond));

        decimal Part(string name) => interval.Groups[name] is { Success: true } part ? decimal.Parse(part.Value, Invariant) : 0;
    }

    private static Field ToArray(string name, string text, PostgresType element)
    {
        using var bytes = new MemoryStream();
        try
        {
            KvJson.Write(bytes, json => WriteArray(json, name, text, element));
        }
        catch (JsonException exception)
        {
            throw new FormatException(
                $"column \"{name}\" contains JSON that is nested too deeply; cast it to text with --query", exception);
        }

        return new Field(name, FieldType.Json, bytes.ToArray());
    }

    private static void WriteArray(Utf8JsonWriter json, string name, string text, PostgresType element)
    {
        var delimiter = DelimiterOf(element);
        for (var at = 0; at < text.Length; at++)
        {
            if (text[at] == '{')
                json.WriteStartArray();
            else if (text[at] == '}')
                json.WriteEndArray();
            else if (text[at] != delimiter)
                (ReadElement(text, delimiter, ref at) is { } item ? ToField(name, item, element) : Field.Null(name)).WriteValueTo(json);
        }
    }

    /// <summary>The driver does not expose <c>pg_type.typdelim</c>. It is a comma except for boxes and the PostGIS types.</summary>
    private static char DelimiterOf(PostgresType element) => element switch
    {
        PostgresDomainType domain => DelimiterOf(domain.BaseType),
        PostgresBaseType { InternalName: "box" } => ';',
        PostgresBaseType { InternalName: "geometry" or "geography" } => ':',
        _ => ',',
    };

    /// <summary>Reads an array element and leaves <paramref name="at"/> on its last character. Returns null for NULL.</summary>
    private static string? ReadElement(string text, char delimiter, ref int at)
    {
        if (text[at] != '"')
        {
            var unquoted = text.Substring(at, text.AsSpan(at).IndexOfAny(delimiter, '}'));
            at += unquoted.Length - 1;
            return unquoted == "NULL" ? null : unquoted;
        }

        var quoted = new StringBuilder();
        while (text[++at] != '"')
            quoted.Append(text[at] == '\\' ? text[++at] : text[at]);
        return quoted.ToString();
    }

    [GeneratedRegex(@"^-?\$[0-9,]+\.[0-9]{2}$")]
    private static partial Regex Dollars();

    /// <summary>Matches an interval that has no months and fits in a <see cref="TimeSpan"/>.</summary>
    [GeneratedRegex(@"^((?<days>-?\d{1,6}) days? ?)?((?<sign>[+-]?)(?<hours>\d{1,8}):(?<minutes>\d\d):(?<seconds>[\d.]+))?$")]
    private static partial Regex FixedInterval();
}
