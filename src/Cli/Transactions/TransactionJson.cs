using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Rewrites a transaction, as people and serializers write it, in the strict form that a node accepts. Pure.</summary>
/// <remarks>
/// The names and types of the properties come from <see cref="TransactionBody"/>. Anything unknown is copied, so that the node rejects it:
/// dropping a misspelled property could drop a condition.
/// </remarks>
internal static class TransactionJson
{
    /// <summary>Annotations that editors and serializers add to objects.</summary>
    private static readonly string[] Annotations = ["$schema", "$type", "$id"];

    public static byte[] Normalize(JsonElement root)
    {
        // Some tools wrap their output in an array.
        if (root.ValueKind == JsonValueKind.Array && root.GetArrayLength() == 1) root = root[0];
        using var body = new MemoryStream();
        KvJson.Write(body, json => WriteBody(json, root));
        return body.ToArray();
    }

    private static void WriteBody(Utf8JsonWriter json, JsonElement root)
    {
        if (root.ValueKind != JsonValueKind.Object)
        {
            root.WriteTo(json);
            return;
        }

        json.WriteStartObject();
        foreach (var member in MembersOf(root, ApiJsonContext.Default.TransactionBody))
        {
            json.WritePropertyName(member.Name);
            if (member.Name == "if") WriteList(json, member.Value, WriteCondition);
            else if (member.Name == "then") WriteList(json, member.Value, WriteOperation);
            else member.Value.WriteTo(json);
        }

        json.WriteEndObject();
    }

    private static void WriteList(Utf8JsonWriter json, JsonElement list, Action<Utf8JsonWriter, JsonElement> writeEntry)
    {
        // PowerShell turns a list of one entry into that entry.
        List<JsonElement> entries = list.ValueKind == JsonValueKind.Array ? [.. list.EnumerateArray()] : [list];
        json.WriteStartArray();
        foreach (var entry in entries)
        {
            if (entry.ValueKind == JsonValueKind.Object) writeEntry(json, entry);
            else entry.WriteTo(json);
        }

        json.WriteEndArray();
    }

    private static void WriteCondition(Utf8JsonWriter json, JsonElement entry)
    {
        var members = MembersOf(entry, ApiJsonContext.Default.ConditionEntry);
        RemoveEmptyAlternative(members, "key", "key64");
        RemoveEmptyAlternative(members, "version", "token", "exists");
        WriteObject(json, members);
    }

    private static void WriteOperation(Utf8JsonWriter json, JsonElement entry)
    {
        var members = MembersOf(entry, ApiJsonContext.Default.OperationEntry);
        var operation = members.Find(member => member.Name == "op")?.Text.ToLowerInvariant();
        members.RemoveAll(member => member.IsDefault && !IsDefaultMeaningful(operation, member));
        RemoveEmptyAlternative(members, "key", "key64");
        RemoveEmptyAlternative(members, "value", "value64");
        members.RemoveAll(member => member is { Name: "ttl", Text: "-1" });

        var isStructure = members.Find(member => member.Name == "value")?.Value.ValueKind is JsonValueKind.Object or JsonValueKind.Array;
        if (isStructure && !members.Exists(member => member.Name == "contentType"))
            members.Add(new Member("contentType", typeof(string), JsonElement.Parse("\"application/json\"")));
        WriteObject(json, members);
    }

    /// <summary>Languages without optional fields write "", 0 or false for those that an operation does not use.</summary>
    private static bool IsDefaultMeaningful(string? operation, Member member) => member.Name switch
    {
        "value" or "value64" => operation == "put",
        "by" => operation == "add",
        // A TTL of 0 may mean "never" or "now", so it is left for the node to reject.
        "ttl" => operation is "put" or "add" && member.Text.Length > 0,
        "contentType" or "expiresAt" => member.Text.Length > 0,
        _ => member.Type != typeof(bool),
    };

    /// <summary>Removes the empty strings among mutually exclusive properties, but always leaves one property.</summary>
    private static void RemoveEmptyAlternative(List<Member> members, params string[] names)
    {
        var alternatives = members.FindAll(member => names.Contains(member.Name));
        var kept = alternatives.Find(member => member.Text.Length > 0) ?? alternatives.FirstOrDefault();
        foreach (var member in alternatives.Where(member => member != kept && member.Text.Length == 0))
            members.Remove(member);
    }

    /// <summary>Returns an object's properties under their canonical names. A known property that is null counts as absent.</summary>
    private static List<Member> MembersOf(JsonElement json, JsonTypeInfo contract)
    {
        var members = new List<Member>();
        foreach (var property in json.EnumerateObject().Where(property => !Annotations.Contains(property.Name)))
        {
            var name = RecordFields.Plain(property.Name);
            var known = contract.Properties.FirstOrDefault(candidate => RecordFields.Plain(candidate.Name) == name);
            if (known is null)
                members.Add(new Member(property.Name, type: null, property.Value));
            else if (property.Value.ValueKind != JsonValueKind.Null)
                members.Add(new Member(known.Name, Nullable.GetUnderlyingType(known.PropertyType) ?? known.PropertyType, property.Value));
        }

        return members;
    }

    private static void WriteObject(Utf8JsonWriter json, List<Member> members)
    {
        json.WriteStartObject();
        foreach (var member in members)
        {
            json.WritePropertyName(member.Name);
            WriteValue(json, member);
        }

        json.WriteEndObject();
    }

    private static void WriteValue(Utf8JsonWriter json, Member member)
    {
        var isText = member.Type == typeof(string);
        if (member.Name == "op")
            json.WriteStringValue(member.Text.ToLowerInvariant());
        else if (member.Name == "ttl" && SecondsOf(member.Text) is { } seconds)
            json.WriteNumberValue(seconds);
        else if (member.Name == "expiresAt")
            json.WriteStringValue(TimeOf(member.Text));
        else if (member.Name is "by" or "token" && NumberOf(member.Text) is { } number && decimal.IsInteger(number))
            json.WriteNumberValue(decimal.Truncate(number));
        else if (member.Type == typeof(bool) && bool.TryParse(member.Text, out var flag))
            json.WriteBooleanValue(flag);
        else if (member.Name == "value" || (isText && member.Value.ValueKind == JsonValueKind.Number))
            json.WriteStringValue(member.Text);
        else
            member.Value.WriteTo(json);
    }

    /// <summary>Reads seconds, or a .NET <see cref="TimeSpan"/>, and rounds to the node's precision of a millisecond.</summary>
    private static decimal? SecondsOf(string text)
    {
        var seconds = NumberOf(text);
        if (text.Count(character => character == ':') == 2 && TimeSpan.TryParseExact(text, "c", CultureInfo.InvariantCulture, out var span))
            seconds = (decimal)span.Ticks / TimeSpan.TicksPerSecond;
        return seconds is { } exact ? decimal.Round(exact, 3) : null;
    }

    private static DateTime TimeOf(string text)
    {
        try
        {
            var parsed = TimeText.Parse(text);
            return parsed.HasZone ? parsed.Time.UtcDateTime : throw new FormatException("it has no time zone");
        }
        catch (FormatException exception)
        {
            throw CliException.Usage($"Cannot use expiresAt '{text}': {exception.Message}.", "For example, use 2030-01-31T12:00:00Z.");
        }
    }

    private static decimal? NumberOf(string text) =>
        decimal.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number : null;

    /// <summary>A property of an object. Its type is the one in the contract, or null if the property is unknown.</summary>
    private sealed class Member(string name, Type? type, JsonElement value)
    {
        public string Name => name;

        public Type? Type => type;

        public JsonElement Value => value;

        /// <summary>The content of a string, or the JSON text of any other value.</summary>
        public string Text => field ??= value.ValueKind == JsonValueKind.String ? value.GetString()! : value.GetRawText();

        /// <summary>True for the default value of the property's type.</summary>
        public bool IsDefault => Type switch
        {
            null => false,
            _ when Type == typeof(string) => Text.Length == 0,
            _ when Type == typeof(bool) => value.ValueKind == JsonValueKind.False,
            _ => Text.Length == 0 || NumberOf(Text) == 0,
        };
    }
}
