using System.Globalization;
using System.Text.Json;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>Prints whichever fields a node sent, so the output is complete whichever release the node runs.</summary>
internal static class FieldsView
{
    /// <summary>Omits nested objects, which need a view of their own.</summary>
    public static void Print(JsonElement response, IAnsiConsole console)
    {
        foreach (var property in response.EnumerateObject())
        {
            switch (property.Value.ValueKind)
            {
                case JsonValueKind.Array when property.Value.GetArrayLength() > 0 && property.Value[0].ValueKind == JsonValueKind.Object:
                    console.Write(TableOf(property.Value));
                    break;
                case JsonValueKind.Array:
                    foreach (var item in property.Value.EnumerateArray())
                        console.MarkupLineInterpolated($"{Words(property.Name)}: {item.ToString()}");
                    break;
                case JsonValueKind.Object:
                    break;
                default:
                    console.MarkupLineInterpolated($"{Words(property.Name)}: {property.Value.ToString()}");
                    break;
            }
        }
    }

    private static Table TableOf(JsonElement rows)
    {
        var table = new Table().Border(TableBorder.Rounded);
        foreach (var column in rows[0].EnumerateObject()) table.AddColumn(Words(column.Name));
        foreach (var row in rows.EnumerateArray())
            table.AddRow([.. row.EnumerateObject().Select(cell => Markup.Escape(cell.Value.ToString()))]);
        return table;
    }

    /// <summary>Splits a JSON name into words: "ringEpoch" becomes "ring epoch".</summary>
    private static string Words(string name) => string.Concat(name.Select(letter =>
        char.IsUpper(letter) ? " " + char.ToLower(letter, CultureInfo.InvariantCulture) : letter.ToString()));
}
