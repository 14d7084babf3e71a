using System.CommandLine;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

internal static class PutCommand
{
    private const string Text = "text/plain; charset=utf-8";

    private const string Description =
        "Store a value. Without --context, it replaces all siblings. With --context, it replaces only the versions that were read, and "
        + "later writes become siblings. Put -- before a VALUE that looks like an option: `akkakv put name -- --draft`";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("put", Description);
        var key = new KeyArgument(command);
        var value = new Argument<string?>("VALUE")
        {
            Description = "The value as text; omit it or use - to read standard input",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var file = new Option<string?>("--file", "-f")
        {
            Description = "Read the value from a file; - for standard input",
            HelpName = "FILE",
        };
        var contentType = new Option<string?>("--content-type")
        {
            Description = $"Stored and returned with the value [default: {Text} for a VALUE argument]",
            HelpName = "TYPE",
        };
        var timeToLive = Durations.LongOption("--ttl", "Time until the value expires; a put without --ttl clears it [default: never]");
        var quorum = QuorumOption.Create("--w", "-w", "Replicas that must have synced the write to disk");
        command.Add(value);
        command.Add(file);
        command.Add(contentType);
        command.Add(timeToLive);
        command.Add(quorum);
        var conditions = new ConditionOptions(command);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(10), "Timeout, including retries");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            if (parsed.GetValue(contentType) is { } type && !ContentTypeLimits.IsCarriedByHttp(type))
            {
                throw CliException.Usage(
                    $"The content type {KvJson.Display(Encoding.UTF8.GetBytes(type))} must be ASCII without control characters.");
            }
            var (keyBytes, typed) = (key.Read(parsed), parsed.GetValue(value));
            var bytes = await ValueSource.ReadAsync(typed, parsed.GetValue(file), terminal, cancellationToken);
            var given = conditions.Read(parsed);
            var request = KvRequest.Put(
                keyBytes,
                bytes,
                parsed.GetValue(contentType) ?? (typed is null or "-" ? null : Text),
                parsed.GetValue(quorum),
                given,
                parsed.GetValue(timeToLive));

            using var connection = client.Connect(parsed, terminal);
            var response = await connection.SendAsync(request, client.TimeoutOf(parsed), cancellationToken);
            WriteReport.Print(response, given, terminal, client.IsJson(parsed));
            return (int)ExitCode.Success;
        });
        return command;
    }
}
