using System.Runtime.InteropServices;
using AkkaKv.Node;

// Runs one node until the process is signaled to stop: `AkkaKv.Node FILE [key=value ...]`. For interactive use, prefer `akkakv node`.
if (args.Length == 0)
{
    Console.Error.WriteLine("usage: AkkaKv.Node FILE [key=value ...]    (hocon/akkakv.conf describes every key)");
    return 2;
}

using var stopping = new CancellationTokenSource();
using var onTerminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
using var onInterrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
using var onQuit = PosixSignalRegistration.Create(PosixSignal.SIGQUIT, Stop);
using var onHangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, Stop);

var output = new LogQueue();
AppDomain.CurrentDomain.ProcessExit += (_, _) => output.Flush();

while (true)
{
    try
    {
        var settings = NodeSettings.FromFile(args[0], args[1..], NodeSettings.EnvironmentOfThisProcess);
        await using var node = await AkkaKvNode.StartAsync(settings);
        node.LimitProcessMemory();
        Print(Console.Out, $"{node.Settings.Name}: HTTP {node.HttpAddress}, Akka {node.AkkaAddress}");
        await Task.WhenAny(node.WhenStopped, Task.Delay(Timeout.Infinite, stopping.Token));
        await node.StopAsync();
        await node.WhenStopped;
        return 0;
    }
    catch (NodeStartException again) when (again.CanStartAgain && !stopping.IsCancellationRequested)
    {
        Print(Console.Error, again.Message);
    }
    catch (NodeStartException removal) when (removal.IsDismissal)
    {
        Print(Console.Error, removal.Message);
        return 0;
    }
    catch (Exception e) when (e is SettingsException or NodeStartException)
    {
        Print(Console.Error, e.Message);
        return 1;
    }
}

void Print(TextWriter writer, string line) => output.Post(() => writer.WriteLine(line));

void Stop(PosixSignalContext signal)
{
    signal.Cancel = true;
    stopping.Cancel();
}

/// <summary>The web SDK would make this class public, and it would then conflict with the one of an embedding application.</summary>
internal sealed partial class Program;
