using System.CommandLine;
using System.Text;

namespace AkkaKv.Cli;

internal static class ListCommand
{
    private const int PageRows = 1000;

    private const string Description =
        "List keys in byte order, optionally by prefix and range. Prints one key per line. While the nodes' key indexes are unavailable, "
        + "it prints a warning and lists the keys unsorted.";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("list", Description);
        var prefix = new Argument<string?>("PREFIX") { Description = "Key prefix [default: all keys]", Arity = ArgumentArity.ZeroOrOne };
        var from = new Option<string?>("--from") { Description = "Start at this key (inclusive)", HelpName = "KEY" };
        var until = new Option<string?>("--until") { Description = "Stop before this key (exclusive)", HelpName = "KEY" };
        var quorum = QuorumOption.Create("--r", "-r", "Replicas that must respond for each key");
        var values = new Option<bool>("--values") { Description = "Also print each value, after a tab" };
        var limit = IntegerOption.Limit("Stop after this many keys [default: all]");
        command.Add(prefix);
        command.Add(from);
        command.Add(until);
        command.Add(values);
        command.Add(limit);
        command.Add(quorum);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(60), "Timeout for each page, including retries");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            var (wanted, left) = (parsed.GetValue(prefix) ?? "", parsed.GetValue(limit) ?? long.MaxValue);
            using var connection = client.Connect(parsed, terminal);
            var keys = new Exporter(connection, (int)Math.Min(left, PageRows), client.TimeoutOf(parsed))
            {
                Query = new KeyQuery
                {
                    Prefix = wanted,
                    From = parsed.GetValue(from),
                    Until = parsed.GetValue(until),
                    Quorum = parsed.GetValue(quorum),
                    OmitsValues = !parsed.GetValue(values),
                },
                Order = ListingOrder.KeyOrToken,
                OnScan = reason => terminal.Warn("The keys that follow are unsorted, and listing them scans the whole cluster.", reason),
            };
            var listed = 0L;
            await foreach (var row in keys.ReadAllAsync(cancellationToken))
            {
                if (client.IsJson(parsed))
                    terminal.WriteJsonLine(row.WriteTo);
                else if (keys.Query.OmitsValues)
                    terminal.WriteLine(FieldText.Of(row.Key));
                else
                    WriteValues(row, terminal);
                if (++listed == left)
                    break;
            }

            if (listed == 0 && !client.IsJson(parsed))
                await terminal.Error.WriteLineAsync(Nothing(keys.Query));
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static string Nothing(KeyQuery query) =>
        (query.From ?? query.Until) is not null ? "No keys are in this range. --from and --until are whole keys, including the prefix."
        : query.Prefix.Length == 0 ? "There are no keys."
        : $"No key begins with {KvJson.Display(Encoding.UTF8.GetBytes(query.Prefix))}."
            + (query.Prefix.EndsWith('*') ? " Prefixes do not support wildcards; omit the *." : "");

    /// <summary>Writes one line per value. A key has several values if it has unmerged siblings.</summary>
    private static void WriteValues(KvRow row, Terminal terminal)
    {
        var key = FieldText.Of(row.Key);
        foreach (var version in row.Versions.Where(version => version.Value is not null))
            terminal.WriteLine($"{key}\t{FieldText.Of(version.Value!)}");
        if (row.HasSiblings)
            terminal.Warn($"{key} has {row.Versions.Count} concurrent versions.", $"`akkakv get {key}` shows how to merge them.");
    }
}
