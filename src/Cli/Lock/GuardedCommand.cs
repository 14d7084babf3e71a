using System.Diagnostics;
using System.Globalization;
using System.IO.Pipes;
using System.Runtime.InteropServices;
using static AkkaKv.Cli.SupervisorMessageKind;

namespace AkkaKv.Cli;

/// <summary>Runs the user's command under a <see cref="CommandSupervisor"/>, and relays signals and the state of the lease to it.</summary>
internal static class GuardedCommand
{
    /// <summary>The environment variable with the fencing token.</summary>
    public const string TokenVariable = "AKKAKV_FENCING_TOKEN";

    /// <summary>Runs a command until it and all processes that it started have exited.</summary>
    /// <param name="words">The command and its arguments.</param>
    /// <param name="lease">The lease.</param>
    /// <param name="isKeptRunning">True to let the command continue when the lease is lost.</param>
    /// <param name="terminal">For warnings and signals.</param>
    /// <returns>The command's exit code.</returns>
    /// <exception cref="CliException">The command cannot be started, or was terminated because the lease was lost.</exception>
    public static async Task<int> RunAsync(string[] words, AkkaKvLease lease, bool isKeptRunning, Terminal terminal)
    {
        using var output = new AnonymousPipeServerStream(PipeDirection.Out, HandleInheritability.Inheritable);
        using var input = new AnonymousPipeServerStream(PipeDirection.In, HandleInheritability.Inheritable);
        using var signals = new CommandSignals(signal => new SupervisorMessage(Signal, signal).WriteTo(output));
        terminal.Stop.IsForwarding = true;
        await using var stopped = terminal.Stop.Token.Register(() => new SupervisorMessage(Signal, Posix.SigTerm).WriteTo(output));
        await using var lost = lease.Lost.Register(() =>
        {
            if (isKeptRunning) terminal.Warn("The lock was lost, and another process may hold it now. The command is still running.");
            else new SupervisorMessage(LeaseLost).WriteTo(output);
        });

        // .NET decodes the environment as UTF-8 and cannot pass on the original bytes.
        foreach (var (name, _) in terminal.Variables.Where(variable => variable.Value.Contains('\uFFFD')))
            terminal.Warn($"The environment variable {name} is not valid UTF-8. The command receives U+FFFD for its invalid bytes.");

        using var supervisor = StartSupervisor(words, lease, output, input);
        var result = ResultAsync(words[0], input);
        var interval = TimeSpan.FromMilliseconds(Math.Min(lease.Duration.TotalMilliseconds / 20, 1_000));
        while (!result.IsCompleted)
        {
            // Read the clock first: a pause between the two reads then makes the expiry earlier, never later.
            var expiry = isKeptRunning ? long.MaxValue : SupervisorMessage.Now + (long)lease.Remaining.TotalMilliseconds;
            new SupervisorMessage(LeaseExpiry, expiry).WriteTo(output);
            await ((Task)result).WaitAsync(interval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await supervisor.WaitForExitAsync();
        return await result;
    }

    private static Process StartSupervisor(
        string[] words, AkkaKvLease lease, AnonymousPipeServerStream output, AnonymousPipeServerStream input)
    {
        var duration = lease.Duration.TotalMilliseconds.ToString("0", CultureInfo.InvariantCulture);
        var start = ThisExecutable.StartInfo(
            [CommandSupervisor.Argument, output.GetClientHandleAsString(), input.GetClientHandleAsString(), duration, .. words]);
        start.Environment[TokenVariable] = lease.FencingToken.ToString(CultureInfo.InvariantCulture);
        var process = Process.Start(start)!;
        output.DisposeLocalCopyOfClientHandle();
        input.DisposeLocalCopyOfClientHandle();
        return process;
    }

    private static async Task<int> ResultAsync(string program, Stream input)
    {
        var first = await SupervisorMessage.ReadAsync(input);
        var (kind, value) = first.Kind == Started ? await SupervisorMessage.ReadAsync(input) : first;
        if (kind == Closed && first.Kind == Started) ProcessTree.Kill((int)first.Value);
        return kind switch
        {
            Exited => (int)value,
            StartFailed when value == Posix.NoSuchFile => throw new CliException(
                ExitCode.CommandNotFound, $"{program}: command not found.", "Check PATH, or use a path like ./job.", "CommandNotFound"),
            StartFailed when value == WindowsCommand.UnsafeArgument => throw new CliException(
                ExitCode.CannotExecute, $"Cannot run {program}: a batch file would misread a line break or a %VARIABLE% in its arguments.",
                "Pass that text in a file or an environment variable.", "CannotExecute"),
            StartFailed => throw new CliException(
                ExitCode.CannotExecute, $"Cannot run {program}: {Marshal.GetPInvokeErrorMessage((int)value)}.", error: "CannotExecute"),
            Aborted => throw new CliException(
                ExitCode.Unavailable,
                "The lock was lost, so the command was terminated. The lease was deleted or could not be renewed in time.",
                "Run `akkakv status` to check the cluster. A longer --for tolerates longer outages.",
                "LeaseLost"),
            _ => throw new CliException(
                ExitCode.Failed, "The supervisor process died, so the command was terminated.", "Check for leftover background processes."),
        };
    }
}
