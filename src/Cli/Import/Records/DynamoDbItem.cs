using System.Text;
using System.Text.Json;

namespace AkkaKv.Cli;

/// <summary>Converts DynamoDB's typed attributes, such as <c>{"N":"1"}</c>, to plain fields. Numbers keep all their digits.</summary>
internal static class DynamoDbItem
{
    /// <exception cref="FormatException">An attribute is invalid.</exception>
    public static List<Field> Read(JsonElement item) => [.. item.EnumerateObject().Select(each => ReadAttribute(each.Name, each.Value))];

    /// <summary>Returns the item of a batch write's <c>PutRequest</c>. Any other object is an item itself.</summary>
    public static JsonElement Unwrap(JsonElement json)
    {
        if (json.GetPropertyCount() != 1 || !json.TryGetProperty("PutRequest", out var put) || put.ValueKind != JsonValueKind.Object)
            return json;
        return put.TryGetProperty("Item", out var item) && item.ValueKind == JsonValueKind.Object ? item : json;
    }

    private static Field ReadAttribute(string name, JsonElement attribute) =>
        attribute.ValueKind == JsonValueKind.Object && attribute.EnumerateObject().ToList() is [var typed]
            ? ReadValue(name, typed.Name, typed.Value)
            : throw Invalid(name);

    private static Field ReadValue(string name, string type, JsonElement value) => (type, value.ValueKind) switch
    {
        ("S", JsonValueKind.String) or ("BOOL", JsonValueKind.True or JsonValueKind.False) => Field.OfJson(name, value),
        ("N", JsonValueKind.String) => new Field(name, FieldType.Number, Encoding.UTF8.GetBytes(value.GetString()!)),
        ("B", JsonValueKind.String) when value.TryGetBytesFromBase64(out var bytes) => new Field(name, FieldType.Binary, bytes),
        ("NULL", JsonValueKind.True) => Field.Null(name),
        ("M", JsonValueKind.Object) => Field.OfObject(name, Read(value)),
        ("L", JsonValueKind.Array) => Field.OfArray(name, value.EnumerateArray().Select(each => ReadAttribute(name, each))),
        ("SS" or "NS" or "BS", JsonValueKind.Array) =>
            Field.OfArray(name, value.EnumerateArray().Select(each => ReadValue(name, type[..1], each))),
        _ => throw Invalid(name),
    };

    private static FormatException Invalid(string name) => new($"\"{name}\" is not a DynamoDB attribute such as {{\"S\":\"text\"}}");
}
