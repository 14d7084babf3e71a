using System.CommandLine;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

internal static class ListCommand
{
    private const int PageRows = 1000;

    private const string Description =
        "List keys by prefix, range or indexed field. Prints one key per line, in byte order, or with --index in the order of the field. "
        + "While the nodes' key indexes are unavailable, it prints a warning and lists the keys unsorted. "
        + "--from, --until, -r and `akkakv delete --prefix` then fail with exit code 5, as does --index while its index is not ready or a "
        + "partition lacks its quorum.";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("list", Description);
        var prefix = new Argument<string?>("PREFIX") { Description = "Key prefix [default: all keys]", Arity = ArgumentArity.ZeroOrOne };
        var from = new Option<string?>("--from") { Description = "Start at this whole key, or this value of the field", HelpName = "KEY" };
        var until = new Option<string?>("--until")
        {
            Description = "Stop before this whole key, or this value of the field",
            HelpName = "KEY",
        };
        var index = new Option<string?>("--index") { Description = "Find keys by the field that this index covers", HelpName = "NAME" };
        var equalTo = new Option<string?>("--equals")
        {
            Description = "The value of the field. To find a string that looks like a number or Boolean, quote it: '\"42\"'",
            HelpName = "VALUE",
        };
        var allowsIncomplete = new Option<bool>("--allow-incomplete")
        {
            Description = "With --index, print the reachable keys if a partition lacks its quorum, and exit with 7",
        };
        var quorum = QuorumOption.Create("--r", "-r", "Replicas that must respond for each key");
        var values = new Option<bool>("--values") { Description = "Also print each value, after a tab" };
        var limit = IntegerOption.Limit("Stop after this many keys [default: all]");
        command.Add(prefix);
        command.Add(from);
        command.Add(until);
        command.Add(index);
        command.Add(equalTo);
        command.Add(allowsIncomplete);
        command.Add(values);
        command.Add(limit);
        command.Add(quorum);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(60), "Timeout for each page, including retries");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            var left = parsed.GetValue(limit) ?? long.MaxValue;
            var query = new KeyQuery
            {
                Prefix = parsed.GetValue(prefix) ?? "",
                Index = parsed.GetValue(index),
                EqualTo = parsed.GetValue(equalTo),
                From = parsed.GetValue(from),
                Until = parsed.GetValue(until),
                AllowsIncomplete = parsed.GetValue(allowsIncomplete),
                Quorum = parsed.GetValue(quorum),
                OmitsValues = !parsed.GetValue(values),
            };
            Validate(query);
            using var connection = client.Connect(parsed, terminal);
            var keys = new Exporter(connection, (int)Math.Min(left, PageRows), client.TimeoutOf(parsed))
            {
                Query = query,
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

            if (keys.IsIncomplete)
            {
                terminal.Warn(
                    "The result is incomplete: a partition lacks its quorum, so keys may be missing or outdated.",
                    "`akkakv status` shows which nodes are down.");
                return (int)ExitCode.Partial;
            }

            if (listed == 0 && !client.IsJson(parsed))
                await terminal.Error.WriteLineAsync(Nothing(keys.Query), CancellationToken.None);
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static void Validate(KeyQuery query)
    {
        if (query.Index is null && (query.EqualTo is not null || query.AllowsIncomplete))
            throw CliException.Usage("--equals and --allow-incomplete require --index NAME.");
        if (query is { Index: not null, Prefix.Length: > 0 })
            throw CliException.Usage("--index takes no PREFIX, because the index has its own. Pass the value to find with --equals.");
    }

    /// <summary>The most likely mistake is a number that is stored as a string.</summary>
    private static string NoMatch(KeyQuery query) =>
        (query.EqualTo ?? query.From ?? query.Until) is { } text && IndexValue.Parse(text).Json is not ['"', ..]
            ? $"No key matches. If the field is a string, put the value in double quotes: '\"{text}\"'."
            : "No key matches.";

    private static string Nothing(KeyQuery query) =>
        query.Index is not null ? NoMatch(query)
        : (query.From ?? query.Until) is not null ? "No keys are in this range."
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
