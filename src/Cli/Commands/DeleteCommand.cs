using System.CommandLine;

namespace AkkaKv.Cli;

internal static class DeleteCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new Command("delete", "Delete keys. Missing keys are ignored. Without --context, all siblings are deleted.");
        var key = new KeyArgument(command, takesSeveral: true);
        var quorum = QuorumOption.Create("--w", "-w", "Replicas that must have synced the delete to disk");
        command.Add(quorum);
        var conditions = new ConditionOptions(command, deletes: true);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(10), "Timeout, including retries");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            var (keys, given) = (key.ReadAll(parsed), conditions.Read(parsed));
            if (keys.Count > 1 && given is not { Version: null, Match: null or "*", Context: null })
                throw CliException.Usage("--context, --if-version and --if-match apply to a single key.", "Delete one key at a time.");
            using var connection = client.Connect(parsed, terminal);
            foreach (var each in keys)
            {
                var request = KvRequest.Delete(each, parsed.GetValue(quorum), given);
                var response = await connection.SendAsync(request, client.TimeoutOf(parsed), cancellationToken);
                WriteReport.Print(response, given, terminal, client.IsJson(parsed), keys.Count > 1 ? each : null);
            }

            return (int)ExitCode.Success;
        });
        return command;
    }
}
