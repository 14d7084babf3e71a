using System.Buffers.Binary;
using System.CommandLine;
using System.Globalization;
using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Cli;

/// <summary>Prints the contents of a storage file, one entry per line.</summary>
internal static class InspectCommand
{
    private const string Description =
        "Dump a storage file. Reads a commit log, an SSTable, a manifest or CURRENT, even while it is in use. Stops at the first "
        + "corruption, and exits with 1.";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("inspect", Description);
        var file = new Argument<string>("FILE") { Description = "The file; its name determines its type" };
        var rows = new Option<bool>("--rows") { Description = "Also show the rows in each batch or block" };
        var json = new Option<bool>("--json") { Description = "Print one JSON object per line" };
        command.Add(file);
        command.Add(rows);
        command.Add(json);
        command.SetAction(parsed =>
        {
            var path = Path.GetFullPath(parsed.GetRequiredValue(file));
            Action<InspectedEntry> show = parsed.GetValue(json)
                ? entry => WriteJson(entry, terminal)
                : entry => terminal.WriteLine(Line(entry));
            try
            {
                FileInspector.Inspect(path, LocalFileSystem.Instance, parsed.GetValue(rows), show);
            }
            catch (ArgumentException unknown)
            {
                throw new CliException(ExitCode.Usage, unknown.Message);
            }
        });
        return command;
    }

    private static string Line(InspectedEntry entry)
    {
        var line = new StringBuilder();
        line.Append(CultureInfo.InvariantCulture, $"{entry.Offset,10}  {entry.Kind,-12}");
        foreach (var (name, value) in entry.Fields)
        {
            var shown = value is ReadOnlyMemory<byte> bytes ? KvJson.Display(name == "key" ? KeyOf(bytes.Span) : bytes.Span) : value;
            line.Append(CultureInfo.InvariantCulture, $"  {name} {shown}");
        }

        return line.ToString().TrimEnd();
    }

    /// <summary>Strips the token that a node prepends to the user's key.</summary>
    private static ReadOnlySpan<byte> KeyOf(ReadOnlySpan<byte> row)
    {
        const int TokenBytes = sizeof(ulong);
        var hasToken = row.Length > TokenBytes && Token.Of(row[TokenBytes..]).Value == BinaryPrimitives.ReadUInt64BigEndian(row);
        return hasToken ? row[TokenBytes..] : row;
    }

    private static void WriteJson(InspectedEntry entry, Terminal terminal) => terminal.WriteJsonLine(writer =>
    {
        writer.WriteStartObject();
        writer.WriteNumber("offset", entry.Offset);
        writer.WriteString("kind", entry.Kind);
        foreach (var (name, value) in entry.Fields)
        {
            switch (value)
            {
                case ReadOnlyMemory<byte> bytes:
                    writer.WriteBytes(name, bytes.Span);
                    break;
                case long number:
                    writer.WriteNumber(name, number);
                    break;
                case ulong number:
                    writer.WriteNumber(name, number);
                    break;
                default:
                    writer.WriteString(name, value.ToString());
                    break;
            }
        }

        writer.WriteEndObject();
    });
}
