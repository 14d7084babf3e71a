using System.Runtime.InteropServices;

namespace AkkaKv.Cli;

/// <summary>Catches signals intended for the command, so that they do not terminate this process.</summary>
internal sealed class CommandSignals : IDisposable
{
    private readonly List<PosixSignalRegistration> _registrations;

    /// <param name="received">Called with the number of each signal, on any thread.</param>
    public CommandSignals(Action<int> received)
    {
        List<(PosixSignal Signal, int Number)> signals =
        [
            (PosixSignal.SIGHUP, Posix.SigHup), (PosixSignal.SIGINT, Posix.SigInt),
            (PosixSignal.SIGQUIT, Posix.SigQuit), (PosixSignal.SIGTERM, Posix.SigTerm),
        ];
        if (!OperatingSystem.IsWindows())
            signals.AddRange(new[] { Posix.SigUsr1, Posix.SigUsr2, Posix.SigAlrm }.Select(number => ((PosixSignal)number, number)));
        _registrations = signals.ConvertAll(signal => PosixSignalRegistration.Create(signal.Signal, context =>
        {
            context.Cancel = true;
            received(signal.Number);
        }));
    }

    public void Dispose() => _registrations.ForEach(registration => registration.Dispose());
}
