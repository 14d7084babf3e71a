using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Threading.Channels;

namespace AkkaKv.Testing;

/// <summary>A program that runs in the background, with its output lines as events. Disposal kills it.</summary>
public sealed class ChildProcess : IAsyncDisposable
{
    private readonly Process _process;
    private readonly Channel<string> _lines = Channel.CreateUnbounded<string>();
    private readonly StringBuilder _log = new();
    private int _openStreams = 2;

    /// <summary>Starts a program with its arguments, by default in the current directory.</summary>
    public ChildProcess(string[] command, string folder = "")
    {
        _process = new Process { StartInfo = Command.StartInfo(command[0], command[1..], folder) };
        _process.OutputDataReceived += (_, line) => Take(line.Data);
        _process.ErrorDataReceived += (_, line) => Take(line.Data);
        _process.Start();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>The process's standard input.</summary>
    public Stream Input => _process.StandardInput.BaseStream;

    /// <summary>All output so far, for failure messages.</summary>
    public string Log
    {
        get
        {
            lock (_log) return _log.ToString();
        }
    }

    /// <summary>False once the process has exited.</summary>
    public bool IsRunning => !_process.HasExited;

    /// <summary>True if SIGILL, SIGABRT, SIGBUS or SIGSEGV ended the process. The runtime aborts after an unhandled exception.</summary>
    public bool HasCrashed => _process.HasExited && _process.ExitCode - 128 is 4 or 6 or 7 or 11;

    /// <summary>The kernel's state of the process, such as <c>T (stopped)</c>; null if the system does not report it.</summary>
    public string? State => StatusField("State:");

    /// <summary>Waits for an output line that contains the text.</summary>
    public async Task WaitForLineAsync(string text, TimeSpan limit)
    {
        using var timeout = new CancellationTokenSource(limit);
        try
        {
            await foreach (var line in _lines.Reader.ReadAllAsync(timeout.Token))
            {
                if (line.Contains(text, StringComparison.Ordinal)) return;
            }
        }
        catch (OperationCanceledException)
        {
        }

        throw new InvalidOperationException($"The process exited or ran for {limit} without printing '{text}'. Output:\n{Log}");
    }

    /// <summary>Waits for the process to exit.</summary>
    public async Task<int> WaitForExitAsync(TimeSpan limit)
    {
        using var timeout = new CancellationTokenSource(limit);
        try
        {
            await _process.WaitForExitAsync(timeout.Token);
        }
        catch (OperationCanceledException)
        {
            throw new InvalidOperationException($"The process did not exit within {limit}. Output:\n{Log}");
        }

        return _process.ExitCode;
    }

    /// <summary>Sends SIGKILL and waits for the process to exit.</summary>
    public async Task KillAsync()
    {
        _process.Kill();
        await WaitForExitAsync(TimeSpan.FromSeconds(30));
    }

    /// <summary>Pauses the process, as an overloaded machine would.</summary>
    public void Pause() => Signal("-STOP");

    /// <summary>Resumes the process.</summary>
    public void Continue() => Signal("-CONT");

    /// <summary>Sends SIGINT, or SIGTERM if the test runner's children ignore SIGINT.</summary>
    public void Interrupt() => Signal(IgnoresInterrupt() ? "-TERM" : "-INT");

    /// <summary>Sends SIGTERM, as a service manager or Kubernetes would.</summary>
    public void Terminate() => Signal("-TERM");

    /// <summary>Sends a signal such as <c>-HUP</c>. Minimal systems have kill only as a shell builtin.</summary>
    public void Signal(string signal) => Command.Succeeds("/bin/sh", "-c", FormattableString.Invariant($"kill {signal} {_process.Id}"));

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited) await KillAsync();
        _process.Dispose();
    }

    /// <summary>A shell starts background jobs with SIGINT ignored, and their descendants inherit that.</summary>
    private bool IgnoresInterrupt()
    {
        const ulong Interrupt = 1UL << 1;
        return StatusField("SigIgn:") is { } ignored && (ulong.Parse(ignored, NumberStyles.HexNumber, CultureInfo.InvariantCulture) & Interrupt) != 0;
    }

    private string? StatusField(string label)
    {
        var status = $"/proc/{_process.Id.ToString(CultureInfo.InvariantCulture)}/status";
        if (!File.Exists(status)) return null;
        return File.ReadLines(status).FirstOrDefault(line => line.StartsWith(label, StringComparison.Ordinal))?[label.Length..].Trim();
    }

    private void Take(string? line)
    {
        if (line is null)
        {
            // Both streams close when the process exits, which releases any waiters.
            if (Interlocked.Decrement(ref _openStreams) == 0) _lines.Writer.TryComplete();
            return;
        }

        lock (_log) _log.AppendLine(line);
        _lines.Writer.TryWrite(line);
    }
}
