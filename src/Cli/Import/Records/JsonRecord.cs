using System.Text.Json;
using System.Text.Unicode;

namespace AkkaKv.Cli;

/// <summary>Parses a JSON object as a record. It can come from export, the HTTP API, another store or a handwritten file.</summary>
internal static class JsonRecord
{
    /// <summary>Trailing commas and comments are harmless, but duplicate properties are ambiguous.</summary>
    public static readonly JsonDocumentOptions Options = new()
    {
        AllowTrailingCommas = true,
        CommentHandling = JsonCommentHandling.Skip,
        AllowDuplicateProperties = false,
    };

    /// <exception cref="FormatException">The text is not a record; the message says why.</exception>
    public static ImportRecord Parse(ReadOnlyMemory<byte> json, RecordFields rules)
    {
        try
        {
            using var document = JsonDocument.Parse(json, Options);
            return document.RootElement.ValueKind == JsonValueKind.Object
                ? Read(document.RootElement, rules)
                : throw new FormatException("expected a JSON object with a key and a value");
        }
        catch (JsonException exception)
        {
            throw new FormatException("invalid JSON: " + Reason(exception, json.Span), exception);
        }
        catch (InvalidOperationException exception)
        {
            // The parser validates property names only when it decodes them.
            throw new FormatException(
                "the record is not valid Unicode text; specify its encoding, such as --encoding windows-1252", exception);
        }
    }

    /// <summary>Describes a syntax error, without the parser's advice for programmers.</summary>
    /// <param name="exception">The parser's exception.</param>
    /// <param name="json">The parser's input.</param>
    /// <param name="state">The parser's initial state.</param>
    public static string Reason(JsonException exception, ReadOnlySpan<byte> json, JsonReaderState state = default)
    {
        if (IsCutOff(json, state))
            return "unexpected end of input";
        if (!Utf8.IsValid(json))
            return "it is not UTF-8; specify its encoding, such as --encoding windows-1252";
        var end = exception.Message.IndexOf(". ", StringComparison.Ordinal);
        var place = exception.BytePositionInLine is { } at ? $", at byte {at + 1:N0} of the line" : "";
        return (end < 0 ? exception.Message.TrimEnd('.') : exception.Message[..end]) + place;
    }

    private static bool IsCutOff(ReadOnlySpan<byte> json, JsonReaderState state)
    {
        try
        {
            var reader = new Utf8JsonReader(json, isFinalBlock: false, state);
            while (reader.Read())
            {
                // Read until the end or the first syntax error.
            }

            return reader.CurrentDepth > 0;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static ImportRecord Read(JsonElement json, RecordFields rules) => rules.Options.Dialect switch
    {
        JsonDialect.DynamoDb => rules.ToRecord(DynamoDbItem.Read(DynamoDbItem.Unwrap(json))),
        JsonDialect.Map => ReadMapEntry(json.EnumerateObject().Single(), rules),
        _ when IsSalvaged(json, rules) => ReadSalvaged(json),
        _ when rules.TakesObjects && !IsSiblingExport(json, rules) => rules.ToRecord(ReadFields(json, rules)),
        _ => ReadExported(json, rules),
    };

    private static bool IsSalvaged(JsonElement json, RecordFields rules) =>
        rules.Options is { KeyName: null or "key", KeyTemplate: null, AsObject: false }
        && json.TryGetProperty(SalvagedRecord.FieldName, out var field) && field.ValueKind == JsonValueKind.String
        && !rules.IsIgnored(SalvagedRecord.FieldName);

    private static ImportRecord ReadSalvaged(JsonElement json)
    {
        var row = KvRow.Read(json);
        var salvaged = SalvagedRecord.Decode(json.GetProperty(SalvagedRecord.FieldName).GetBytesFromBase64(), row);
        return new ImportRecord(row with { Salvaged = salvaged });
    }

    /// <summary>A redundant <c>--key key</c> must not turn exported siblings into application data.</summary>
    private static bool IsSiblingExport(JsonElement json, RecordFields rules) =>
        rules is { KeyName: "key", Options.AsObject: false } && json.GetPropertyCount() == 2 && json.TryGetProperty("siblings", out _);

    private static ImportRecord ReadMapEntry(JsonProperty entry, RecordFields rules) =>
        rules.ToRecord([Field.OfText("key", entry.Name), Field.OfJson("value", entry.Value)]);

    private static List<Field> ReadFields(JsonElement json, RecordFields rules) =>
    [
        .. json.EnumerateObject().Where(each => !rules.IsIgnored(each.Name)).Select(each =>
            rules.Options.Dialect == JsonDialect.Redis ? Field.OfRedisJson(each.Name, each.Value) : Field.OfJson(each.Name, each.Value)),
    ];

    private static ImportRecord ReadExported(JsonElement json, RecordFields rules)
    {
        string? remark = null;
        var fields = ReadFields(json, rules);
        if (rules.HasValue(fields.Select(field => field.Name)) || fields.RemoveAll(field => field.Name == "siblings") == 0)
        {
            string? loss = null;
            var record = rules.ToRecord(ForeignRecord.Translate(fields, rules.Notices, ref remark, ref loss));
            return record with { Remark = record.Remark ?? remark, Loss = loss };
        }

        var key = rules.ReadKey(fields);
        rules.RejectUnknown(fields);
        var siblings = json.GetProperty("siblings");
        if (siblings.ValueKind != JsonValueKind.Array || siblings.GetArrayLength() == 0)
            throw new FormatException("\"siblings\" is not a list of values");
        var versions = siblings.EnumerateArray().Select(sibling => sibling.ValueKind == JsonValueKind.Object
            ? rules.ReadVersion(ReadFields(sibling, rules), ref remark)
            : throw new FormatException("\"siblings\" is not a list of values")).ToList();
        return versions.Exists(version => version.Value is not null)
            ? new ImportRecord(new KvRow(key, versions), remark)
            : throw new FormatException("the record contains only a deletion marker");
    }
}
