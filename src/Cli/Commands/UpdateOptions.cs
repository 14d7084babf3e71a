using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace AkkaKv.Cli;

/// <summary>The options of update that describe the change.</summary>
internal sealed class UpdateOptions
{
    private const string Choices =
        "Use --add for a counter, --add-member or --remove-member for a set, and --put-field or --remove-field for a map.";

    private readonly Option<string[]> _amounts = Repeatable("--add", "N", "Counter: amount to add, which can be negative");
    private readonly Option<string[]> _addedMembers = Repeatable("--add-member", "MEMBER", "Set: member to add");
    private readonly Option<string[]> _removedMembers = Repeatable("--remove-member", "MEMBER", "Set: member to remove");
    private readonly Option<string[]> _putFields = Repeatable("--put-field", "NAME=JSON", "Map: field to set, split at the first =");
    private readonly Option<string[]> _removedFields = Repeatable("--remove-field", "NAME", "Map: field to remove");

    public UpdateOptions(Command command)
    {
        command.Add(_amounts);
        command.Add(_addedMembers);
        command.Add(_removedMembers);
        command.Add(_putFields);
        command.Add(_removedFields);
    }

    /// <summary>Returns the body of the HTTP request.</summary>
    /// <exception cref="CliException">The options are invalid, or do not describe exactly one type.</exception>
    public byte[] ReadBody(ParseResult parsed)
    {
        string[] Values(Option<string[]> option) => parsed.GetValue(option) ?? [];

        var isCounter = Values(_amounts).Length > 0;
        var isSet = Values(_addedMembers).Length + Values(_removedMembers).Length > 0;
        var isMap = Values(_putFields).Length + Values(_removedFields).Length > 0;
        var types = new[] { isCounter, isSet, isMap }.Count(isGiven => isGiven);
        if (types != 1)
            throw CliException.Usage(types == 0 ? "update needs a change." : "The options belong to different types of value.", Choices);

        using var body = new MemoryStream();
        KvJson.Write(body, json =>
        {
            json.WriteStartObject();
            if (isCounter)
                WriteCounter(json, Values(_amounts));
            else if (isSet)
                WriteSet(json, Values(_addedMembers), Values(_removedMembers));
            else
                WriteMap(json, Values(_putFields), Values(_removedFields));
            json.WriteEndObject();
        });
        return body.ToArray();
    }

    private static Option<string[]> Repeatable(string name, string helpName, string description) =>
        new(name) { Description = description + "; repeatable", HelpName = helpName, Arity = ArgumentArity.OneOrMore };

    private static void WriteCounter(Utf8JsonWriter json, string[] amounts)
    {
        Int128 sum = 0;
        foreach (var text in amounts)
        {
            if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var amount))
                throw CliException.Usage($"--add {Quoted(text)} is not a 64-bit integer.", "Use a number such as 5 or -5.");
            sum += amount;
        }

        if (sum < long.MinValue || sum > long.MaxValue)
            throw CliException.Usage("The sum of the amounts is not a 64-bit integer.", "Use smaller amounts.");
        json.WriteStartObject("counter");
        json.WriteNumber("add", (long)sum);
        json.WriteEndObject();
    }

    private static void WriteSet(Utf8JsonWriter json, string[] added, string[] removed)
    {
        json.WriteStartObject("set");
        WriteStrings(json, "add", added);
        WriteStrings(json, "remove", removed);
        json.WriteEndObject();
    }

    private static void WriteMap(Utf8JsonWriter json, string[] assignments, string[] removed)
    {
        json.WriteStartObject("map");
        json.WriteStartObject("put");
        var names = new HashSet<string>(StringComparer.Ordinal);
        foreach (var (name, value) in assignments.Select(ParseField))
        {
            if (!names.Add(name))
                throw CliException.Usage($"--put-field sets {Quoted(name)} twice.", "Give each field one value.");
            json.WritePropertyName(name);
            json.WriteRawValue(value.GetRawText(), skipInputValidation: true);
        }

        json.WriteEndObject();
        WriteStrings(json, "remove", removed);
        json.WriteEndObject();
    }

    private static (string Name, JsonElement Value) ParseField(string assignment)
    {
        const string NextStep = """Use NAME=JSON. Text needs double quotes: --put-field 'color="red"'.""";
        if (assignment.Split('=', 2) is not [var name, var text])
            throw CliException.Usage($"--put-field {Quoted(assignment)} has no value.", NextStep);
        try
        {
            return (name, JsonElement.Parse(text));
        }
        catch (JsonException)
        {
            throw CliException.Usage($"The value of the field {Quoted(name)} is not one JSON value.", NextStep);
        }
    }

    private static void WriteStrings(Utf8JsonWriter json, string name, string[] strings)
    {
        json.WriteStartArray(name);
        foreach (var text in strings) json.WriteStringValue(text);
        json.WriteEndArray();
    }

    private static string Quoted(string text) => KvJson.Display(Encoding.UTF8.GetBytes(text));
}
