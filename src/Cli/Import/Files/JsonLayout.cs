using System.Text.Json;

namespace AkkaKv.Cli;

/// <summary>Detects from the first line whether a file is JSON, and how its objects are laid out.</summary>
internal static class JsonLayout
{
    private static readonly JsonReaderOptions Options = new() { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip };

    private enum Extent
    {
        Invalid,
        Part,
        Whole,
    }

    /// <summary>
    /// True if the line starts a JSON object or array, rather than a key that starts with a bracket, such as <c>{user:1}:cart</c>.
    /// </summary>
    public static bool IsJson(ReadOnlySpan<byte> line, bool isTable)
    {
        line = line.TrimStart(" \t"u8);
        if (line is not [(byte)'{' or (byte)'[', ..])
            return false;
        var tab = line.IndexOf((byte)'\t');
        return ExtentOf(tab < 0 ? line : line[..tab]) switch
        {
            Extent.Part => true,
            Extent.Whole => tab < 0 || FileLayout.IsBlank(line[tab..]),
            _ => tab < 0 && line[0] == '{' && !isTable,
        };
    }

    /// <summary>True if the text begins like a data model of NoSQL Workbench for DynamoDB: a name, and then an array of tables.</summary>
    public static bool IsWorkbenchModel(ReadOnlySpan<byte> head)
    {
        try
        {
            var json = new Utf8JsonReader(head, isFinalBlock: false, new JsonReaderState(Options));
            if (!json.Read() || json.TokenType != JsonTokenType.StartObject)
                return false;
            while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
            {
                if (json.ValueTextEquals("DataModel"u8))
                    return json.Read() && json.TokenType == JsonTokenType.StartArray && head.IndexOf("\"TableName\""u8) >= 0;
                if (!json.ValueSpan.StartsWith("Model"u8) || !json.TrySkip())
                    return false;
            }

            return false;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <param name="line">The first line.</param>
    /// <param name="isEnded">False if the line may be incomplete.</param>
    public static RecordLayout Of(ReadOnlySpan<byte> line, bool isEnded)
    {
        line = line.Trim(" \t\r"u8);
        var isText = line is [(byte)'[', ..]
            || JsonTextReader.IsEnvelope(line)
            || (isEnded && ExtentOf(line) == Extent.Part)
            || (ExtentOf(line) == Extent.Invalid && ExtentOf(line, isOneOfMany: true) != Extent.Invalid);
        return isText ? RecordLayout.JsonText : RecordLayout.JsonLines;
    }

    /// <param name="text">The text.</param>
    /// <param name="isOneOfMany">True if more objects may directly follow the first.</param>
    private static Extent ExtentOf(ReadOnlySpan<byte> text, bool isOneOfMany = false)
    {
        try
        {
            var state = new JsonReaderState(Options with { AllowMultipleValues = isOneOfMany });
            var json = new Utf8JsonReader(text, isFinalBlock: false, state);
            while (json.Read())
            {
                // Read until the end or the first syntax error.
            }

            return json is { TokenType: JsonTokenType.EndObject or JsonTokenType.EndArray, CurrentDepth: 0 } ? Extent.Whole : Extent.Part;
        }
        catch (JsonException)
        {
            return Extent.Invalid;
        }
    }
}
