using System.CommandLine;

namespace AkkaKv.Cli;

internal static class DeleteCommand
{
    private const string Description =
        "Delete keys by name or by prefix. Missing keys are ignored. Without --context, all siblings are deleted. --prefix and --all show "
        + "the keys and ask for confirmation. They keep held locks, and keys that are written after they were listed. "
        + "Such a deletion is not atomic, can be repeated, and exits with 1 if it kept a changed key. With --json, it prints the counts "
        + "'deleted', 'changed' and 'locks'.";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("delete", Description);
        var key = new KeyArgument(command, takesSeveral: true, isOptional: true);
        var prefix = new Option<string?>("--prefix") { Description = "Delete all keys with this non-empty prefix", HelpName = "TEXT" };
        var all = new Option<bool>("--all") { Description = "Delete all keys in the cluster" };
        var yes = new Option<bool>("--yes", "-y")
        {
            Description = "Do not ask for confirmation of --prefix or --all; required if standard input is not a terminal",
        };
        var quorum = QuorumOption.Create("--w", "-w", "Replicas that must have synced the delete to disk");
        command.Add(prefix);
        command.Add(all);
        command.Add(yes);
        command.Add(quorum);
        var conditions = new ConditionOptions(command, deletes: true);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(10), "Timeout for each request, including retries");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            var (keys, given) = (key.ReadAll(parsed), conditions.Read(parsed));
            var wanted = PrefixOf(parsed.GetValue(prefix), parsed.GetValue(all), hasKeys: keys.Count > 0);
            if (wanted is not null && (given != new WriteConditions() || key.IsBase64(parsed)))
                throw CliException.Usage("--context, --if-version, --if-match and --key64 cannot be combined with --prefix or --all.");
            if (keys.Count > 1 && given is not { Version: null, Match: null or "*", Context: null })
                throw CliException.Usage("--context, --if-version and --if-match apply to a single key.", "Delete one key at a time.");
            using var connection = client.Connect(parsed, terminal);
            if (wanted is not null)
            {
                var deletion = new PrefixDeletion(connection, terminal, wanted, client.TimeoutOf(parsed))
                {
                    Quorum = parsed.GetValue(quorum),
                    IsConfirmed = parsed.GetValue(yes),
                    IsJson = client.IsJson(parsed),
                };
                return (int)await deletion.RunAsync(cancellationToken);
            }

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

    /// <summary>The prefix to delete: empty for all keys, or null if the keys are given by name.</summary>
    private static string? PrefixOf(string? prefix, bool isAll, bool hasKeys) => (prefix, isAll, hasKeys) switch
    {
        (null, false, true) => null,
        (null, true, false) => "",
        // An empty prefix often comes from an unset shell variable.
        ("", false, false) => throw CliException.Usage("--prefix is empty, which would match every key.", "To delete all keys, use --all."),
        (not null, false, false) => prefix,
        (null, false, false) => throw CliException.Usage("delete needs KEY or --prefix TEXT.", "Run `akkakv delete --help` for usage."),
        _ => throw CliException.Usage("Specify only one of KEY, --prefix and --all."),
    };
}
