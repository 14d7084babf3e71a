using System.CommandLine;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

internal static class LockCommand
{
    private const string Description =
        "Run a command while holding a lock. Returns the command's exit code. The fencing token, which increases with each new holder, "
        + $"is passed in ${GuardedCommand.TokenVariable}. The key must be strong: `akkakv cluster rule PREFIX strong`.";

    private static readonly TimeSpan _defaultDuration = TimeSpan.FromSeconds(30);

    public static Command Create(Terminal terminal)
    {
        var command = new Command("lock", Description);
        var key = new Argument<string>("KEY") { Description = "The lock's key, as text" };
        var words = new TrailingCommandArgument("COMMAND") { Description = "The command and its arguments; put akkakv options before it" };
        var wait = Durations.Option("--wait", "How long to wait for the lock [default: no limit]");
        var noWait = new Option<bool>("--no-wait") { Description = "Fail immediately if the lock is held" };
        var duration = Durations.Option("--for", "Lease duration; renewed while the command runs [default: 30s]");
        var keepRunning = new Option<bool>("--keep-running") { Description = "If the lock is lost, warn instead of stopping the command" };
        command.Add(key);
        command.Add(words);
        command.Add(wait);
        command.Add(noWait);
        command.Add(duration);
        command.Add(keepRunning);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(10), "How long to retry if the cluster is unreachable");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            var limit = parsed.GetValue(noWait) ? TimeSpan.Zero : parsed.GetValue(wait);
            await using var connection = AkkaKvCluster.Connect(await client.ForLanesAsync(parsed, terminal, cancellationToken));
            var leaseDuration = parsed.GetValue(duration) ?? _defaultDuration;
            var lease = await AcquireAsync(connection, parsed.GetRequiredValue(key), leaseDuration, limit, cancellationToken);
            await using (lease)
                return await GuardedCommand.RunAsync(parsed.GetRequiredValue(words), lease, parsed.GetValue(keepRunning), terminal);
        });
        return command;
    }

    private static async Task<AkkaKvLease> AcquireAsync(
        IAkkaKvClient client, string key, TimeSpan duration, TimeSpan? wait, CancellationToken stop)
    {
        try
        {
            return await client.AcquireAsync(key, duration, wait ?? TimeSpan.MaxValue, stop);
        }
        catch (AkkaKvException exception) when (exception.Failure is LeaseHeld held)
        {
            throw new CliException(
                ExitCode.ConditionFailed,
                $"The lock is held by another client.\n{held.Message}",
                "To wait until an abandoned lease expires, use a --wait longer than the holder's --for.",
                nameof(LeaseHeld));
        }
        catch (AkkaKvException exception)
        {
            throw CliException.Of(exception);
        }
    }
}
