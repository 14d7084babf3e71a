using System.CommandLine;
using System.Text.Json.Nodes;
using AkkaKv.Node;
using Spectre.Console;

namespace AkkaKv.Cli;

internal static class TopCommand
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    public static Command Create(Terminal terminal)
    {
        var command = new Command(
            "top", "Watch load, clients and hot keys. Prints once if output is redirected. Latency is the higher of reads and writes.");
        var client = new ClientOptions(command, TimeSpan.FromSeconds(10), "How long to wait for each server");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var console = terminal.OutputConsole();
            var first = await GetStatusAsync(connection, client.TimeoutOf(parsed), cancellationToken);
            var status = AdminQuery.Read<ClusterStatus>(first);
            var clients = await GetClientsAsync(connection, client.TimeoutOf(parsed), cancellationToken);
            if (client.IsJson(parsed) || !terminal.OutputIsTerminal)
            {
                var screen = TopScreen.Of(status, int.MaxValue, clients);
                client.Show(parsed, terminal, WithClients(first, clients), plain => plain.Write(screen));
                return (int)ExitCode.Success;
            }

            await console.Live(TopScreen.Of(status, console.Profile.Height, clients)).StartAsync(async live =>
            {
                live.Refresh();
                await FollowAsync(connection, client.TimeoutOf(parsed), terminal.Time, live.UpdateTarget, console, cancellationToken);
            });
            return (int)ExitCode.Success;
        });
        return command;
    }

    /// <summary>Refreshes the screen until the user presses Ctrl-C, which is a normal exit.</summary>
    private static async Task FollowAsync(
        KvClient connection, TimeSpan limit, TimeProvider time, Action<Spectre.Console.Rendering.IRenderable> show, IAnsiConsole console,
        CancellationToken stop)
    {
        using var timer = new PeriodicTimer(Interval, time);
        try
        {
            while (await timer.WaitForNextTickAsync(stop))
            {
                try
                {
                    var status = AdminQuery.Read<ClusterStatus>(await GetStatusAsync(connection, limit, stop));
                    show(TopScreen.Of(status, console.Profile.Height, await GetClientsAsync(connection, limit, stop)));
                }
                catch (CliException error)
                {
                    show(new Text($"{error.Message}\nRetrying until a node responds."));
                }
            }
        }
        catch (OperationCanceledException)
        {
            // Leave the last screen visible.
        }
    }

    /// <summary>Returns null if the request is rejected, so that the status is still shown.</summary>
    private static async Task<ClientsResponse?> GetClientsAsync(KvClient connection, TimeSpan limit, CancellationToken stop)
    {
        var response = await connection.TryEachServerAsync(KvRequest.Admin("clients"), limit, stop);
        return response.IsSuccess ? AdminQuery.Read<ClientsResponse>(response) : null;
    }

    private static KvResponse WithClients(KvResponse status, ClientsResponse? clients)
    {
        if (clients is null) return status;
        var json = AdminQuery.Read<JsonObject>(status);
        json["clients"] = JsonNode.Parse(ApiJson.Serialize(clients));
        return status with { Body = ApiJson.Serialize(json) };
    }

    private static async Task<KvResponse> GetStatusAsync(KvClient connection, TimeSpan limit, CancellationToken stop)
    {
        var response = await connection.TryEachServerAsync(KvRequest.Status(withStatistics: true), limit, stop);
        return response.IsSuccess ? response : throw AdminQuery.Refusal(response);
    }
}
