using System.CommandLine;
using System.Globalization;
using System.Text;

namespace AkkaKv.Cli;

internal static class ListCommand
{
    private const int PageRows = 1000;

    private const string Description =
        "List keys, optionally by prefix. Prints one key per line, unsorted. Every partition is scanned, so the time depends on the size "
        + "of the cluster, not on the number of matches.";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("list", Description);
        var prefix = new Argument<string?>("PREFIX") { Description = "Key prefix [default: all keys]", Arity = ArgumentArity.ZeroOrOne };
        var values = new Option<bool>("--values") { Description = "Also print each value, after a tab" };
        var limit = new Option<long?>("--limit")
        {
            Description = "Stop after this many keys [default: all]",
            HelpName = "NUMBER",
            CustomParser = result =>
            {
                var text = result.Tokens[0].Value;
                if (!long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) || number < 1)
                    result.AddError($"--limit is {text}; it must be a positive integer.");
                return number;
            },
        };
        command.Add(prefix);
        command.Add(values);
        command.Add(limit);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(60), "Timeout for each page, including retries");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            var (wanted, left) = (parsed.GetValue(prefix) ?? "", parsed.GetValue(limit) ?? long.MaxValue);
            using var connection = client.Connect(parsed, terminal);
            var keys = new Exporter(connection, (int)Math.Min(left, PageRows), client.TimeoutOf(parsed))
            {
                Prefix = wanted,
                OmitsValues = !parsed.GetValue(values),
            };
            var listed = 0L;
            await foreach (var row in keys.ReadAllAsync(cancellationToken))
            {
                if (client.IsJson(parsed))
                    terminal.WriteJsonLine(row.WriteTo);
                else if (keys.OmitsValues)
                    terminal.WriteLine(Text(row.Key));
                else
                    WriteValues(row, terminal);
                if (++listed == left)
                    break;
            }

            if (listed == 0 && !client.IsJson(parsed))
                await terminal.Error.WriteLineAsync(Nothing(wanted));
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static string Nothing(string prefix) =>
        prefix.Length == 0 ? "There are no keys."
        : $"No key begins with {KvJson.Display(Encoding.UTF8.GetBytes(prefix))}."
            + (prefix.EndsWith('*') ? " Prefixes do not support wildcards; omit the *." : "");

    /// <summary>Writes one line per value. A key has several values if it has unmerged siblings.</summary>
    private static void WriteValues(KvRow row, Terminal terminal)
    {
        var key = Text(row.Key);
        foreach (var version in row.Versions.Where(version => version.Value is not null))
            terminal.WriteLine($"{key}\t{Text(version.Value!)}");
        if (row.HasSiblings)
            terminal.Warn($"{key} has {row.Versions.Count} concurrent versions.", $"`akkakv get {key}` shows how to merge them.");
    }

    /// <summary>Formats bytes as one line of text. Binary data is shown as base64.</summary>
    private static string Text(byte[] bytes) => KvJson.IsPrintable(bytes)
        ? Encoding.UTF8.GetString(bytes)
            .Replace("\t", "\\t", StringComparison.Ordinal)
            .Replace("\r", "\\r", StringComparison.Ordinal)
            .Replace("\n", "\\n", StringComparison.Ordinal)
        : "base64:" + Convert.ToBase64String(bytes);
}
