using System.CommandLine;
using AkkaKv.Node;

namespace AkkaKv.Cli;

internal static class ReadyCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new Command("ready", "Check whether a node is ready. Exits with 0 if it is, and prints the reason if it is not.");
        var client = new ClientOptions(command, TimeSpan.FromSeconds(2), "How long to wait for each server") { UsesToken = false };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var response = await connection.TryEachServerAsync(KvRequest.Ready(), client.TimeoutOf(parsed), cancellationToken);
            if (client.IsJson(parsed))
            {
                using var json = System.Text.Json.JsonDocument.Parse(response.Body);
                terminal.WriteJsonLine(json.WriteTo);
            }

            if (response.IsSuccess)
                return (int)ExitCode.Success;
            terminal.Warn($"{response.Server.Authority} is not ready: {Missing(response)}");
            return (int)ExitCode.Unavailable;
        });
        return command;
    }

    private static string Missing(KvResponse response) =>
        AdminQuery.Read<ReadinessResponse>(response).Missing ?? "no reason given";
}
