using System.CommandLine;
using AkkaKv.Node;
using Spectre.Console;

namespace AkkaKv.Cli;

internal static class TopCommand
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    public static Command Create(Terminal terminal)
    {
        var command = new Command(
            "top", "Watch load, latency and hot keys. Prints once if output is redirected. Latency is the higher of reads and writes.");
        var client = new ClientOptions(command, TimeSpan.FromSeconds(2), "How long to wait for each server");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var console = terminal.OutputConsole();
            var first = await GetStatusAsync(connection, client.TimeoutOf(parsed), cancellationToken);
            if (client.IsJson(parsed) || !terminal.OutputIsTerminal)
            {
                client.Show(
                    parsed, terminal, first, plain => plain.Write(TopScreen.Of(AdminQuery.Read<ClusterStatus>(first), int.MaxValue)));
                return (int)ExitCode.Success;
            }

            await console.Live(TopScreen.Of(AdminQuery.Read<ClusterStatus>(first), console.Profile.Height)).StartAsync(async live =>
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
                    show(TopScreen.Of(status, console.Profile.Height));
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

    private static async Task<KvResponse> GetStatusAsync(KvClient connection, TimeSpan limit, CancellationToken stop)
    {
        var response = await connection.TryEachServerAsync(KvRequest.Status(withStatistics: true), limit, stop);
        return response.IsSuccess ? response : throw AdminQuery.Refusal(response);
    }
}
