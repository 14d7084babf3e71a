using System.CommandLine;

namespace AkkaKv.Cli;

internal static class GetCommand
{
    private const string Description =
        "Read one or more values. A single value is not escaped when redirected, and text gets a trailing newline if it has none. With "
        + "several keys, each line has the key, a tab and the value, escaped as in list. If a key has siblings, all of them are shown. "
        + "For a Redis collection, it prints a summary. If the key is missing, the JSON error has its context.";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("get", Description);
        var key = new KeyArgument(command, takesSeveral: true);
        var raw = new Option<bool>("--raw")
        {
            Description = "Print only the value's bytes, with no newline; control characters are escaped on a terminal",
        };
        var quorum = QuorumOption.Create("--r", "-r", "Replicas that must respond");
        var context = new Option<string?>("--context")
        {
            Description = "Context from an earlier response; returns a value at least that recent",
            HelpName = "TOKEN",
        };
        command.Add(raw);
        command.Add(quorum);
        command.Add(context);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(10), "Timeout, including retries");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            var (keys, isRaw, isJson) = (key.ReadAll(parsed), parsed.GetValue(raw), client.IsJson(parsed));
            if (isRaw && isJson)
                throw CliException.Usage("--raw and --json cannot be combined.");
            if (keys.Count > 1 && (isRaw || parsed.GetValue(context) is not null))
                throw CliException.Usage("--raw and --context apply to a single key.", "Read one key at a time.");

            using var connection = client.Connect(parsed, terminal);
            var printer = new RowPrinter(terminal, new CommandText(terminal.Program, parsed), isRaw, isJson, withKeys: keys.Count > 1);
            foreach (var each in keys)
            {
                var request = KvRequest.Get(each, parsed.GetValue(quorum), parsed.GetValue(context));
                printer.Print(each, await connection.SendAsync(request, client.TimeoutOf(parsed), cancellationToken));
            }

            return (int)printer.ExitCode;
        });
        return command;
    }
}
