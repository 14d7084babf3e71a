using System.CommandLine;

namespace AkkaKv.Cli;

internal static class ExportCommand
{
    private const string Description =
        "Export keys and values to a file. The extension selects the format: .csv, .tsv, or JSON Lines for any other name. Append .gz "
        + "or .zst to compress. The file is replaced only when the export is complete. It fails at data that the format cannot hold: "
        + "siblings and binary data in CSV; siblings, expiration times and content types in TSV. Held locks are not exported.";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("export", Description);
        var file = new Argument<string?>("FILE")
        {
            Description = "Output file, or - for standard output [default: -]",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var format = RecordFormatOptions.Format();
        var separator = RecordFormatOptions.Separator();
        var prefix = new Option<string>("--prefix") { Description = "Export only keys with this prefix", HelpName = "TEXT" };
        var sort = new Option<bool>("--sort") { Description = "Sort by key in byte order" };
        var siblings = new Option<string>("--siblings")
        {
            Description = "Export all siblings (JSON only) or only the first",
            HelpName = "all|first",
            DefaultValueFactory = _ => "all",
        };
        siblings.AcceptOnlyFromAmong("all", "first");
        var page = IntegerOption.Create("--page", "Number of keys per request", 1, 1000, 1000);
        var allowLoss = AllowLossOption.Create("Omit expiration times and content types from TSV, and skip unreadable collections");
        command.Add(file);
        command.Add(format);
        command.Add(separator);
        command.Add(prefix);
        command.Add(sort);
        command.Add(siblings);
        command.Add(allowLoss);
        command.Add(page);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(60), "Timeout for each page, including retries");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            var path = parsed.GetValue(file);
            var recordFormat = RecordFormatOptions.Read(parsed, format, separator) ?? NamedFormat.Of(path);
            if (recordFormat is { Kind: FormatKind.Csv, SeparatorBytes: not [<= (byte)'~'] })
                throw CliException.Usage("The CSV separator of an export must be one ASCII character.");
            using var connection = client.Connect(parsed, terminal);
            var query = new KeyQuery { Prefix = parsed.GetValue(prefix) ?? "" };
            var exporter = new Exporter(connection, parsed.GetValue(page), client.TimeoutOf(parsed))
            {
                Query = query,
                Order = parsed.GetValue(sort) ? ListingOrder.KeyOrSorted
                    : query.Prefix.Length > 0 ? ListingOrder.KeyOrToken
                    : ListingOrder.Token,
                SkipsLeases = true,
            };

            if (ExportTarget.IsStandardOutput(path) && terminal.Pipe is not null)
                PipedOutput.MakeNewFilePrivate();

            // CSV and TSV can reject a row, so buffer them to avoid partial output.
            await using var target = ExportTarget.Open(path, terminal.Output, isBuffered: recordFormat.Kind != FormatKind.Json);
            var keepsContentTypes = recordFormat.Kind is FormatKind.Json or FormatKind.Csv;
            var collections = new CollectionExporter(connection, client.TimeoutOf(parsed), keepsContentTypes)
            {
                SpillDirectory = target.SpillDirectory,
                AllowsLoss = parsed.GetValue(allowLoss),
            };
            var rows = collections.ExpandAsync(exporter.ReadAllAsync(cancellationToken), cancellationToken);
            var journals = new JournalConnection(connection, client.TimeoutOf(parsed), terminal, client.IsJson(parsed));
            var tail = new JournalTail(journals, query.Prefix) { AllowsLoss = parsed.GetValue(allowLoss) };
            RowWriter written;
            await using (var compressed = NamedFormat.Compress(target.Stream, path))
            {
                var output = compressed ?? target.Stream;
                // Excel needs a byte order mark to detect UTF-8. Programs in a pipeline usually do not expect one.
                if (recordFormat.Kind == FormatKind.Csv && target is AtomicFile)
                    output.Write("\uFEFF"u8);
                var takeFirst = parsed.GetValue(siblings) == "first";
                var buffered = new BufferedStream(output, 64 * 1024);
                written = RowWriter.Create(buffered, recordFormat, takeFirst, target is AtomicFile);
                written.AllowsLoss = parsed.GetValue(allowLoss);
                await WriteAllAsync(rows, tail, written, cancellationToken);
                await buffered.FlushAsync(CancellationToken.None);
            }

            foreach (var warning in Warnings(exporter, collections, tail, written))
                await terminal.Error.WriteLineAsync(CliApplication.FaultPrefix + warning, CancellationToken.None);
            await target.CompleteAsync();
            if (!ExportTarget.IsStandardOutput(path))
                Report(written.Rows, path!, client.IsJson(parsed), terminal);
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static IEnumerable<string> Warnings(Exporter exporter, CollectionExporter collections, JournalTail tail, RowWriter writer)
    {
        if (tail.Warning is { } incomplete)
            yield return incomplete;
        if (collections.Warning is { } unreadable)
            yield return unreadable;
        if (exporter.SkippedLeases is > 0 and var leases)
            yield return $"Skipped {leases:N0} {(leases == 1 ? "lock" : "locks")}. Locks are not exported.";
        else if (writer.Rows == 0 && exporter.Query.Prefix.Length > 0)
            yield return "No keys match the prefix. Prefixes are case-sensitive and do not support wildcards.";
        foreach (var warning in writer.Warnings)
            yield return warning;
    }

    private static async Task WriteAllAsync(
        IAsyncEnumerable<KvRow> rows, JournalTail tail, RowWriter writer, CancellationToken cancellation)
    {
        await foreach (var row in rows.WithCancellation(cancellation))
        {
            tail.Note(row);
            writer.Write(row);
        }

        await tail.AppendAsync(writer.Write, cancellation);
        writer.Complete();
    }

    private static void Report(long count, string path, bool isJson, Terminal terminal)
    {
        if (!isJson)
        {
            terminal.WriteLine($"Exported {count:N0} {(count == 1 ? "record" : "records")} to {path}");
            return;
        }

        terminal.WriteJsonLine(writer =>
        {
            writer.WriteStartObject();
            writer.WriteNumber("records", count);
            writer.WriteString("file", path);
            writer.WriteEndObject();
        });
    }
}
