using System.CommandLine;
using System.Text;

namespace AkkaKv.Cli;

internal static class UpdateCommand
{
    private const string Description =
        "Change a counter, set or map and print its value. The cluster merges concurrent updates, and creates a missing key. "
        + "The options must belong to one type, and removals are applied first. --json prints the same fields as for get. "
        + "Example: `akkakv update cart --put-field apple=3 --remove-field pear`";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("update", Description);
        var key = new KeyArgument(command);
        var changes = new UpdateOptions(command);
        var timeToLive = Durations.LongOption("--ttl", "Time until a set, a map or a new counter expires [default: keep its expiry]");
        var extend = new Option<bool>("--extend") { Description = "Apply --ttl to an existing counter too" };
        var quorum = QuorumOption.Create("--w", "-w", "Replicas that must have synced the update to disk");
        var context = new Option<string?>("--context")
        {
            Description = "Context from get --json; removes only the members or fields that were read, and none if empty",
            HelpName = "TOKEN",
        };
        command.Add(timeToLive);
        command.Add(extend);
        command.Add(quorum);
        command.Add(context);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(10), "Timeout, including retries");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            var keyBytes = key.Read(parsed);
            var request = KvRequest.Update(
                keyBytes, changes.ReadBody(parsed), parsed.GetValue(quorum), parsed.GetValue(context), parsed.GetValue(timeToLive),
                parsed.GetValue(extend));
            using var connection = client.Connect(parsed, terminal);
            var response = await connection.SendAsync(request, client.TimeoutOf(parsed), cancellationToken);
            if (!response.IsSuccess)
                throw response.ToException();
            // A key without a value has a context, but no version.
            if (response is { Version: null, Context: null })
                throw CliException.BadResponse(response.Server, new FormatException("the version is missing."));

            if (client.IsJson(parsed))
                PrintJson(keyBytes, response, terminal);
            else
                PrintText(response, terminal);
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static void PrintText(KvResponse response, Terminal terminal)
    {
        terminal.WriteLine(Encoding.UTF8.GetString(response.Body));
        if (response.IsRemote)
            terminal.Warn(WriteReport.RemoteWarning);
    }

    /// <summary>As in the output of get, the value is a string. Many JSON parsers would round a 64-bit number.</summary>
    private static void PrintJson(byte[] key, KvResponse response, Terminal terminal) => terminal.WriteJsonLine(writer =>
    {
        writer.WriteStartObject();
        writer.WriteBytes("key", key);
        writer.WriteBytes("value", response.Body);
        writer.WriteString("version", response.Version);
        response.WriteTokens(writer);
        writer.WriteEndObject();
    });
}
