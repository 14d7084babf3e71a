using System.CommandLine;
using System.Net;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary><c>akkakv cluster finalize</c>: ends an upgrade.</summary>
internal static class FinalizeCommand
{
    /// <summary>Longer than a node waits for the vote, so that the user sees the node's explanation.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    public static Command Create(Terminal terminal)
    {
        var command = new Command(
            "finalize", "Finalize an upgrade. This enables the features that earlier releases cannot read, and rules out a rollback.");
        var client = new ClientOptions(command, Timeout, "How long to wait for the server");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var request = new KvRequest { Method = HttpMethod.Post, Target = "/cluster/finalize", AttemptLimit = Timeout };
            var response = await connection.TryEachServerAsync(request, client.TimeoutOf(parsed), cancellationToken);
            if (response.Status == HttpStatusCode.NotFound) throw EarlierRelease(response);
            if (!response.IsSuccess) throw AdminQuery.Refusal(response);
            var version = AdminQuery.Read<UpgradeStatus>(response).FinalizedVersion;
            // A node that is not upgraded yet reports that the upgrade to its own version is finalized.
            if (!Version.TryParse(version, out var finalized) || finalized < Version.Parse(UpgradeLevel.Latest.Version))
                throw EarlierRelease(response);
            client.Show(parsed, terminal, response, _ => terminal.WriteLine(
                $"The upgrade to version {version} is finalized. Earlier releases can no longer run in this cluster."));
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static CliException EarlierRelease(KvResponse response) => new(
        ExitCode.Failed, $"Cannot finalize the upgrade: the node at {response.Server.Authority} runs an earlier release.",
        "Upgrade every node, and retry.");
}
