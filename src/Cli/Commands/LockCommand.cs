using System.CommandLine;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

internal static class LockCommand
{
    private const string Description =
        "Run a command while holding a lock. Exits with its exit code. The command finds the fencing token, a number that rises with "
        + $"each holder, in ${GuardedCommand.TokenVariable}. The key must be strong: `akkakv cluster rule PREFIX strong`.";

    private static readonly TimeSpan _defaultDuration = TimeSpan.FromSeconds(30);

    public static Command Create(Terminal terminal)
    {
        var command = new Command("lock", Description);
        var key = new Argument<string>("KEY") { Description = "The key of the lock; text" };
        var words = new TrailingCommandArgument("COMMAND") { Description = "The command and its arguments; options of akkakv go before it" };
        var wait = Durations.Option("--wait", "How long to wait for the lock [default: as long as it takes]");
        var noWait = new Option<bool>("--no-wait") { Description = "Fail at once if somebody else has the lock" };
        var duration = Durations.Option("--for", "The lease duration; it is renewed while the command runs [default: 30s]");
        var keepRunning = new Option<bool>("--keep-running") { Description = "If the lock is lost, only print a warning" };
        command.Add(key);
        command.Add(words);
        command.Add(wait);
        command.Add(noWait);
        command.Add(duration);
        command.Add(keepRunning);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(10), "How long to keep trying if the cluster cannot be reached");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            var limit = parsed.GetValue(noWait) ? TimeSpan.Zero : parsed.GetValue(wait);
            await using var connection = AkkaKvCluster.Connect(client.ForLanes(parsed, terminal));
            var lease = await AcquireAsync(connection, parsed.GetRequiredValue(key), parsed.GetValue(duration) ?? _defaultDuration, limit, cancellationToken);
            await using (lease)
                return await GuardedCommand.RunAsync(parsed.GetRequiredValue(words), lease, parsed.GetValue(keepRunning), terminal);
        });
        return command;
    }

    private static async Task<AkkaKvLease> AcquireAsync(IAkkaKvClient client, string key, TimeSpan duration, TimeSpan? wait, CancellationToken stop)
    {
        try
        {
            return await client.AcquireAsync(key, duration, wait ?? TimeSpan.MaxValue, stop);
        }
        catch (AkkaKvException fault) when (fault.Failure is LeaseHeld held)
        {
            throw new CliException(
                ExitCode.ConditionFailed,
                $"Somebody else has the lock.\n{held.Message}",
                "A --wait longer than the holder's --for outlasts an abandoned lease.",
                nameof(LeaseHeld));
        }
        catch (AkkaKvException fault)
        {
            var exitCode = fault.IsTransient ? ExitCode.Unavailable : fault.Failure is BadRequest ? ExitCode.Usage : ExitCode.Failed;
            throw new CliException(exitCode, fault.Failure.Message, fault.IsTransient ? "`akkakv status` shows the cluster." : null, fault.Failure.Error);
        }
    }
}
