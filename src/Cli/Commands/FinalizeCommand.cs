using System.CommandLine;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary><c>akkakv cluster finalize</c>: ends an upgrade.</summary>
internal static class FinalizeCommand
{
    /// <summary>Longer than a node waits for the vote, so that the user sees the node's explanation.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    public static Command Create(Terminal terminal)
    {
        var command = new Command(
            "finalize", "Finalize an upgrade. This enables the features that the previous release cannot read, and rules out a rollback.");
        var without = new Option<string[]>("--without")
        {
            Description = "Finalize a held cluster without a member that is permanently lost; repeatable",
            HelpName = "NAME",
        };
        command.Add(without);
        var client = new ClientOptions(command, Timeout, "How long to wait for the server");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var lostMembers = parsed.GetValue(without) ?? [];
            var request = new KvRequest { Method = HttpMethod.Post, Target = TargetOf(lostMembers), AttemptLimit = Timeout };
            var response = await connection.TryEachServerAsync(request, client.TimeoutOf(parsed), cancellationToken);
            if (!response.IsSuccess) throw AdminQuery.Refusal(response);
            var upgrade = AdminQuery.Read<UpgradeStatus>(response);
            // A node that is not upgraded yet reports that the upgrade to its own version is finalized.
            var current = Version.Parse(ClusterVersions.NameOf(ClusterVersions.Current));
            if (!Version.TryParse(upgrade.Version, out var nodeVersion) || nodeVersion < current)
                throw EarlierRelease(response);
            client.Show(parsed, terminal, response, _ => terminal.WriteLine(Describe(upgrade, lostMembers)));
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static string Describe(UpgradeStatus upgrade, string[] lostMembers)
    {
        if (upgrade.Finalized) return $"The upgrade to version {upgrade.Version} is finalized. The nodes can no longer be rolled back.";
        var replacement = lostMembers.Length == 0
            ? ""
            : $" Replace {string.Join(" and ", lostMembers)} with 'akkakv cluster replace'. Strong keys may fail until then.";
        return $"The cluster is finalized for version {upgrade.FinalizedVersion}, and is no longer held.{replacement} "
            + $"To finalize version {upgrade.Version}, run 'akkakv cluster finalize' when all members are up.";
    }

    private static string TargetOf(string[] lostMembers) => lostMembers.Length == 0
        ? "/cluster/finalize"
        : "/cluster/finalize?" + string.Join('&', lostMembers.Select(name => $"without={Uri.EscapeDataString(name)}"));

    private static CliException EarlierRelease(KvResponse response) => new(
        ExitCode.Failed, $"Cannot finalize the upgrade: the node at {response.Server.Authority} runs an earlier release.",
        "Upgrade every node, and retry.");
}
