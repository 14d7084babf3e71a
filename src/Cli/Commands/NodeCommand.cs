using System.CommandLine;
using AkkaKv.Node;

namespace AkkaKv.Cli;

internal static class NodeCommand
{
    /// <summary>
    /// Set by `akkakv dev`, which holds the other end of the node's standard input. The node therefore stops with its parent, even if the
    /// parent is killed.
    /// </summary>
    public const string UntilInputClosesOption = "--until-input-closes";

    /// <summary>Follows the node's name in the line printed when it leaves the cluster. `akkakv dev` parses this line.</summary>
    public const string HasLeft = "has left: ";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("node", "Run a single node. Shuts down gracefully on Ctrl-C or SIGTERM.");
        var config = new Option<string?>("--config", "-c")
        {
            Description = "The node's configuration file (HOCON); optional with --set",
            HelpName = "FILE",
        };
        var overrides = new Option<string[]>("--set")
        {
            Description = "Override a setting, as in --set akkakv.http.port=9000; repeatable",
            HelpName = "KEY=VALUE",
        };
        overrides.Validators.Add(result =>
        {
            foreach (var token in result.Tokens.Where(token => token.Value.IndexOf('=', StringComparison.Ordinal) < 1))
                result.AddError($"--set {token.Value} is not KEY=VALUE.");
        });
        var untilInputCloses = new Option<bool>(UntilInputClosesOption) { Hidden = true };
        overrides.CompletionSources.AddSettings("=");
        command.Add(config);
        command.Add(overrides);
        command.Add(untilInputCloses);

        command.SetAction(async (parsed, cancellationToken) =>
        {
            terminal.Pipe?.IsOptional = true;
            var settings = ReadSettings(parsed.GetValue(config), parsed.GetValue(overrides) ?? [], terminal);
            if (parsed.GetValue(untilInputCloses))
                StopWhenInputCloses(terminal);
            try
            {
                while (!await RunAsync(settings, terminal, cancellationToken))
                {
                    // The node needs a restart to finish something, such as moving its data directory aside.
                }
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                terminal.WriteLine($"{settings.Name} stopped during startup");
            }

            return (int)ExitCode.Success;
        });
        return command;
    }

    private static NodeSettings ReadSettings(string? path, string[] overrides, Terminal terminal) => path switch
    {
        null when overrides.Length == 0 =>
            throw CliException.Usage("node needs --config FILE.", "Or pass its settings with --set. Run `akkakv node --help` for usage."),
        null => NodeSettings.FromOverrides(overrides, terminal.Variables),
        _ when File.Exists(path) => NodeSettings.FromFile(path, overrides, terminal.Variables),
        _ => throw new CliException(ExitCode.Usage, $"File not found: {path}.", error: "NoFile"),
    };

    /// <summary>Runs a node until it stops. Returns false if it must be restarted.</summary>
    private static async Task<bool> RunAsync(NodeSettings settings, Terminal terminal, CancellationToken stop)
    {
        await using var node = await AkkaKvNode.StartAsync(settings, stop);
        node.LimitProcessMemory();
        terminal.WriteLine($"{settings.Name} started: HTTP {node.HttpAddress}, Akka {node.AkkaAddress}, data {settings.DataDirectory}");

        var stopRequested = Task.Delay(Timeout.Infinite, stop);
        if (await Task.WhenAny(node.WhenServing, node.WhenStopped, stopRequested) == node.WhenServing)
        {
            // WhenServing also completes if startup fails, in which case the node stops.
            if (node.WhenServing.IsCompletedSuccessfully) terminal.WriteLine($"{settings.Name} serves requests");
            await Task.WhenAny(node.WhenStopped, stopRequested);
        }

        if (node.WhenStopped.IsCompleted)
        {
            try
            {
                await node.WhenStopped;
            }
            catch (NodeStartException restart) when (restart.CanStartAgain)
            {
                terminal.WriteLine($"{settings.Name} is restarting: {restart.Message}");
                return false;
            }
            catch (NodeStartException dismissal) when (dismissal.IsDismissal)
            {
                terminal.WriteLine($"{settings.Name} {HasLeft}{dismissal.Message}");
                return true;
            }

            throw new CliException(ExitCode.Failed, $"{settings.Name} stopped unexpectedly.", "See its log for the cause.", "NodeStopped");
        }

        terminal.WriteLine($"{settings.Name} is stopping");
        await node.StopAsync();
        terminal.WriteLine($"{settings.Name} has stopped");
        return true;
    }

    private static void StopWhenInputCloses(Terminal terminal)
    {
        terminal.Stop.IgnoreInterrupt = true;
        _ = Task.Run(async () =>
        {
            var ignored = new byte[64];
            while (await terminal.Input.ReadAsync(ignored) > 0)
            {
                // Discard the input until the stream closes.
            }

            terminal.Stop.Request();
        });
    }
}
