using System.Runtime.InteropServices;

namespace AkkaKv.Cli;

/// <summary>
/// Maps Ctrl-C, SIGTERM, SIGQUIT (Ctrl-Break on Windows) and SIGHUP to a cancellation token. The first signal requests a graceful stop; the
/// second terminates the process.
/// </summary>
internal sealed class StopSignals : IDisposable
{
    private readonly CancellationTokenSource _requested = new();
    private readonly List<PosixSignalRegistration> _registrations = [];

    public CancellationToken Token => _requested.Token;

    /// <summary>
    /// Set in a node that runs under <c>akkakv dev</c>. A terminal sends its signals to the whole process group, but only the parent
    /// decides when its nodes stop.
    /// </summary>
    public bool IgnoreInterrupt { get; set; }

    /// <summary>Set while <c>akkakv lock</c> forwards signals to its command, so that they do not stop this process.</summary>
    public bool IsForwarding { get; set; }

    public static StopSignals Listen()
    {
        var signals = new StopSignals();
        foreach (var signal in new[] { PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGQUIT, PosixSignal.SIGHUP })
            signals._registrations.Add(PosixSignalRegistration.Create(signal, signals.OnSignal));
        return signals;
    }

    public void Request() => _requested.Cancel();

    public void Dispose()
    {
        _registrations.ForEach(registration => registration.Dispose());
        _requested.Dispose();
    }

    private void OnSignal(PosixSignalContext context)
    {
        if (IsForwarding || (IgnoreInterrupt && context.Signal != PosixSignal.SIGTERM))
        {
            context.Cancel = true;
            return;
        }

        // When a terminal closes, both the shell and the kernel send SIGHUP.
        context.Cancel = !_requested.IsCancellationRequested || context.Signal == PosixSignal.SIGHUP;
        _requested.Cancel();
    }
}
