using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Unicode;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Parses an <see cref="UpdateBody"/> strictly. Throws <see cref="BadHttpInput"/> if it is invalid.</summary>
internal static class UpdateParser
{
    /// <summary>The value of a field is nested in the body, <c>map</c> and <c>put</c>.</summary>
    private const int DepthLimit = MergeableJson.FieldDepthLimit + 3;

    private const string Shapes = """The body must be an object with exactly one of counter, set and map, such as {"counter":{"add":1}}.""";

    /// <summary>The largest body. Many encoders escape all non-ASCII text, which can triple its size.</summary>
    public static int BodyLimit(int valueBytesLimit) => (3 * valueBytesLimit) + 1024;

    public static MergeableUpdate Parse(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> body)
    {
        using var document = ParseJson(body[JsonBody.PreambleLengthOf(body.Span)..]);
        var root = document.RootElement;
        if (root.ValueKind != JsonValueKind.Object || root.GetPropertyCount() != 1) throw new BadHttpInput(Shapes);
        var type = root.EnumerateObject().First();
        switch (type.Name)
        {
            case "counter":
                CheckOperations(type, ["add"]);
                return new UpdateCounter(key, ReadAmount(type.Value));
            case "set":
                CheckOperations(type, ["add", "remove"]);
                return new UpdateSet(key) { Add = ReadStrings(type.Value, "add"), Remove = ReadStrings(type.Value, "remove") };
            case "map":
                CheckOperations(type, ["put", "remove"]);
                return new UpdateMap(key) { Put = ReadFields(type.Value), Remove = ReadStrings(type.Value, "remove") };
            default:
                throw new BadHttpInput(Shapes);
        }
    }

    private static JsonDocument ParseJson(ReadOnlyMemory<byte> json)
    {
        if (json.IsEmpty) throw new BadHttpInput(Shapes);
        try
        {
            if (!IsUnicode(json.Span)) throw new BadHttpInput("The body is not valid Unicode. Send UTF-8 without unpaired surrogates.");
            return JsonDocument.Parse(json, JsonBody.Options with { MaxDepth = DepthLimit });
        }
        catch (JsonException e)
        {
            throw new BadHttpInput($"The body is not JSON: {e.Message}");
        }
    }

    /// <summary>Also checks the strings inside the values of fields, which are stored without being decoded.</summary>
    private static bool IsUnicode(ReadOnlySpan<byte> json)
    {
        if (!Utf8.IsValid(json)) return false;
        if (json.IndexOf("\\u"u8) < 0) return true;
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = DepthLimit });
        try
        {
            while (reader.Read())
            {
                if (reader.ValueIsEscaped) _ = reader.GetString();
            }

            return true;
        }
        catch (InvalidOperationException)
        {
            return false;
        }
    }

    private static void CheckOperations(JsonProperty type, string[] known)
    {
        if (type.Value.ValueKind != JsonValueKind.Object || type.Value.EnumerateObject().Any(given => !known.Contains(given.Name)))
            throw new BadHttpInput($"'{type.Name}' must be an object with no properties other than {string.Join(" and ", known)}.");
    }

    private static long ReadAmount(JsonElement counter) =>
        counter.TryGetProperty("add", out var add) && add.ValueKind == JsonValueKind.Number && add.TryGetInt64(out var amount)
            ? amount
            : throw new BadHttpInput(
                $"'add' must be an integer from {long.MinValue} to {long.MaxValue}, without quotes, a fraction or an exponent.");

    private static ImmutableArray<string> ReadStrings(JsonElement operations, string name)
    {
        if (!operations.TryGetProperty(name, out var list)) return [];
        if (list.ValueKind != JsonValueKind.Array || list.EnumerateArray().Any(entry => entry.ValueKind != JsonValueKind.String))
            throw new BadHttpInput($"'{name}' must be a list of strings, such as [\"apple\"].");
        return [.. list.EnumerateArray().Select(entry => entry.GetString()!)];
    }

    private static ImmutableArray<MapField> ReadFields(JsonElement map)
    {
        if (!map.TryGetProperty("put", out var fields)) return [];
        if (fields.ValueKind != JsonValueKind.Object) throw new BadHttpInput("""'put' must be an object, such as {"apple":3}.""");
        return [.. fields.EnumerateObject().Select(field => new MapField(field.Name, JsonMarshal.GetRawUtf8Value(field.Value).ToArray()))];
    }
}
