using System.CommandLine;
using System.Text.Json;
using AkkaKv.Node;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary><c>akkakv cluster moves</c>: shows the progress of partition moves, or waits for their end.</summary>
internal static class MovesCommand
{
    private const string Description =
        "Show the progress of moves, or wait for them. 'pending' counts the partitions whose new replicas wait for data, and 'moved' "
        + "those whose new replicas serve reads while the old ones still receive writes. 'state', 'pulled bytes' and 'detail' describe "
        + "only the responding node. A restarted node keeps its data, but counts finished partitions from zero.";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("moves", Description);
        var wait = new MoveWaitOptions(command);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(30), "How long to wait for each response");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            if (wait.IsRequested(parsed))
            {
                var last = await wait.Create(parsed, terminal, client, connection).RunAsync(ringEpoch: 0, cancellationToken);
                client.Show(parsed, terminal, last, console => console.WriteLine(MoveWait.Finished));
                return (int)ExitCode.Success;
            }

            var response = await connection.TryEachServerAsync(KvRequest.Moves(), client.TimeoutOf(parsed), cancellationToken);
            if (!response.IsSuccess) throw AdminQuery.Refusal(response);
            client.Show(parsed, terminal, response, console => Print(response, console));
            return (int)ExitCode.Success;
        });
        return command;
    }

    public static void Print(KvResponse response, IAnsiConsole console)
    {
        FieldsView.Print(AdminQuery.Read<JsonElement>(response), console);
        if (AdminQuery.Read<MovesResponse>(response).Progress is { } progress) MoveProgressView.Print(progress, console);
    }
}
