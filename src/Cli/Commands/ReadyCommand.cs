using System.CommandLine;

namespace AkkaKv.Cli;

internal static class ReadyCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new Command("ready", "Check whether a node is ready. Exits with 0 if it is, and prints the reason if it is not.");
        var client = new ClientOptions(command, TimeSpan.FromSeconds(2), "How long to wait for each server");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var answer = await connection.AskEachOnceAsync(KvRequest.Ready(), client.TimeoutOf(parsed), cancellationToken);
            if (client.IsJson(parsed))
            {
                using var json = System.Text.Json.JsonDocument.Parse(answer.Body);
                terminal.WriteJsonLine(json.WriteTo);
            }

            if (answer.IsSuccess)
                return (int)ExitCode.Success;
            terminal.Warn($"{answer.Server.Authority} is not ready: {Missing(answer)}");
            return (int)ExitCode.Unavailable;
        });
        return command;
    }

    private static string Missing(KvResponse answer) =>
        AdminQuery.Read<Readiness>(answer).Missing ?? "no reason given";

    private sealed record Readiness(string? Missing);
}
