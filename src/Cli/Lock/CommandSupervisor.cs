using System.Collections.Concurrent;
using System.ComponentModel;
using System.Globalization;
using System.IO.Pipes;
using static AkkaKv.Cli.SupervisorMessageKind;

namespace AkkaKv.Cli;

/// <summary>
/// The process between <c>akkakv lock</c> and the user's command. It terminates the process tree before the lease expires.
/// </summary>
/// <remarks>
/// It is a separate process so that it can act when <c>akkakv lock</c> is killed, suspended or stuck: the command runs only while new
/// expiry times arrive. It never uses the network or the standard streams.
/// </remarks>
internal sealed class CommandSupervisor(Stream input, Stream output, StopSchedule schedule)
{
    /// <summary>The first argument of a supervisor. The two pipe handles, the lease duration and the command follow.</summary>
    public const string Argument = "--supervise-locked-command";

    /// <summary>How long processes that outlive the command, such as a <c>tee</c> for its log, are given to exit.</summary>
    private const long LingerMilliseconds = 500;

    /// <summary>The maximum delay between this process and its parent receiving the same Ctrl-C.</summary>
    private const int SignalSkewMilliseconds = 500;

    /// <summary>When this process last received each signal itself.</summary>
    private readonly ConcurrentDictionary<int, long> _receivedAt = new();

    private static long Now => SupervisorMessage.Now;

    /// <summary>The supervisor's entry point.</summary>
    public static async Task<int> RunAsync(string inputHandle, string outputHandle, string leaseMilliseconds, string[] words)
    {
        // The pipes close when the process exits: a read is still pending then.
        var input = new AnonymousPipeClientStream(PipeDirection.In, inputHandle);
        var output = new AnonymousPipeClientStream(PipeDirection.Out, outputHandle);
        var supervisor = new CommandSupervisor(input, output, new StopSchedule(Number(leaseMilliseconds)));
        using var signals = new CommandSignals(signal => supervisor._receivedAt[signal] = Now);
        (await supervisor.StartAsync(words, [Number(inputHandle), Number(outputHandle)])).WriteTo(output);
        return 0;

        static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
    }

    private async Task<SupervisorMessage> StartAsync(string[] words, int[] pipeDescriptors)
    {
        while (Now >= schedule.TerminateAt)
        {
            var message = await SupervisorMessage.ReadAsync(input);
            if (message.Kind != LeaseExpiry) return message.Kind == Signal ? new(Exited, 128 + message.Value) : new(Aborted);
            schedule.LeaseExpiry = message.Value;
        }

        ProcessTree tree;
        try
        {
            tree = ProcessTree.Start(words, pipeDescriptors);
        }
        catch (Win32Exception exception)
        {
            return new(StartFailed, exception.NativeErrorCode);
        }

        new SupervisorMessage(Started, tree.Id).WriteTo(output);
        if (!OperatingSystem.IsWindows()) LeaveJobControl();
        return await WatchAsync(tree);
    }

    private async Task<SupervisorMessage> WatchAsync(ProcessTree tree)
    {
        var (isTerminating, isAborted) = (false, false);
        var reading = SupervisorMessage.ReadAsync(input);
        while (!tree.Empty.IsCompleted)
        {
            while (reading is { IsCompleted: true })
            {
                var message = await reading;
                Handle(message, tree);
                reading = message.Kind == Closed ? null : SupervisorMessage.ReadAsync(input);
            }

            if (tree.Exited.IsCompleted) schedule.Stop(Now + LingerMilliseconds);
            if (!isTerminating && Now >= schedule.TerminateAt)
            {
                (isTerminating, isAborted) = (true, !tree.Exited.IsCompleted);
                schedule.Stop(Now);
                tree.SignalAll(Posix.SigTerm);
            }

            // Repeated until the tree is empty, because a process may fork between the listing and the signal.
            if (isTerminating && Now >= schedule.KillAt) tree.SignalAll(Posix.SigKill);
            var delay = Math.Clamp((isTerminating ? schedule.KillAt : schedule.TerminateAt) - Now, 5, LingerMilliseconds);
            Task progress = Task.WhenAny(tree.Empty, reading ?? tree.Empty);
            await progress.WaitAsync(TimeSpan.FromMilliseconds(delay)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return new(isAborted ? Aborted : Exited, await tree.Exited);
    }

    private void Handle(SupervisorMessage message, ProcessTree tree)
    {
        switch (message.Kind, message.Value)
        {
            case (LeaseExpiry, var expiry):
                schedule.LeaseExpiry = expiry;
                break;
            case (LeaseLost, _):
                schedule.Stop(Now, StopSchedule.LostGraceMilliseconds);
                break;
            case (Closed, _) when schedule.LeaseExpiry != long.MaxValue:
                schedule.Stop(Now);
                break;
            case (Signal, Posix.SigInt or Posix.SigQuit):
                _ = ForwardUnlessTypedAsync((int)message.Value, tree);
                break;
            case (Signal, Posix.SigTerm):
                tree.SignalAll(Posix.SigTerm);
                break;
            case (Signal, var signal):
                tree.SignalCommand((int)signal);
                break;
        }
    }

    /// <summary>A terminal sends Ctrl-C to the whole process group, and many programs treat a second one as a forced quit.</summary>
    private async Task ForwardUnlessTypedAsync(int signal, ProcessTree tree)
    {
        var requestedAt = Now;
        await Task.Delay(SignalSkewMilliseconds);
        if (!_receivedAt.TryGetValue(signal, out var receivedAt) || receivedAt < requestedAt - SignalSkewMilliseconds)
            tree.SignalAll(signal);
    }

    /// <summary>Keeps this process running when the job is suspended. Called after the start, or the command would inherit it.</summary>
    private static void LeaveJobControl()
    {
        foreach (var signal in new[] { Posix.SigTstp, Posix.SigTtin, Posix.SigTtou }) Posix.SetSignalAction(signal, Posix.Ignore);
        try
        {
            File.OpenHandle("/dev/tty").Dispose();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Without a terminal there is no Ctrl-C to observe. In its own session, this process also survives if the job is killed.
            // A new group in the same session is not enough: the command's exit would then orphan the group of a service or a cron job,
            // and the kernel sends SIGHUP to a newly orphaned group that has a stopped process.
            _ = Posix.CreateSession();
        }
    }
}
