using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Threading.Channels;

namespace AkkaKv.Cluster.Tests;

/// <summary>The CLI running as a child process, with its output lines as events.</summary>
internal sealed class AkkaKvProcess : IAsyncDisposable
{
    private readonly Process _process;
    private readonly Channel<string> _lines = Channel.CreateUnbounded<string>();
    private readonly StringBuilder _log = new();
    private int _openStreams = 2;

    private AkkaKvProcess(IEnumerable<string> command)
    {
        var start = new ProcessStartInfo(command.First())
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        foreach (var word in command.Skip(1)) start.ArgumentList.Add(word);
        _process = new Process { StartInfo = start };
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

    /// <summary>False once it has ended.</summary>
    public bool IsRunning => !_process.HasExited;

    private static string[] Program => ["dotnet", Path.Combine(AppContext.BaseDirectory, "akkakv.dll")];

    public static AkkaKvProcess Start(params IEnumerable<string> arguments) => new([.. Program, .. arguments]);

    /// <summary>Starts another build (<see cref="ReleasedBuild"/>), or this build if the program is null.</summary>
    public static AkkaKvProcess StartBuild(string? program, params IEnumerable<string> arguments) =>
        new(program is null ? [.. Program, .. arguments] : ["dotnet", program, .. arguments]);

    /// <summary>Starts the CLI in a network namespace (<see cref="NetworkNamespaces"/>).</summary>
    public static AkkaKvProcess StartIn(string networkNamespace, params IEnumerable<string> arguments) =>
        // ip execs the command, so the process ID stays the same.
        new(["ip", "netns", "exec", networkNamespace, .. Program, .. arguments]);

    /// <summary>Starts the CLI on a pseudoterminal. Data written to <see cref="Input"/> is typed there.</summary>
    public static AkkaKvProcess StartOnTerminal(params IEnumerable<string> arguments) =>
        // Restore the default SIGINT handler, which the test runner may have disabled. Use exec, because Ctrl-C would kill a remaining
        // shell.
        new(["script", "-qec", $"exec env --default-signal=INT {string.Join(' ', Program.Concat(arguments).Select(Quoted))}", "/dev/null"]);

    /// <summary>Starts the CLI with its output piped to a shell command. The last line is "ended with" and the exit code.</summary>
    public static AkkaKvProcess StartInto(string reader, params IEnumerable<string> arguments) =>
        new(["bash", "-c", $"\"$@\" | {reader}; echo \"ended with ${{PIPESTATUS[0]}}\"", "bash", .. Program, .. arguments]);

    private static string Quoted(string word) => $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";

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

        throw new InvalidOperationException($"The process did not say '{text}' within {limit}, or before its end. It said:\n{Log}");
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
            throw new InvalidOperationException($"The process did not end within {limit}. It said:\n{Log}");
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

    private void Signal(string signal)
    {
        // Minimal systems have kill only as a shell builtin.
        using var kill = Process.Start("/bin/sh", ["-c", FormattableString.Invariant($"kill {signal} {_process.Id}")]);
        kill.WaitForExit();
    }

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited) await KillAsync();
        _process.Dispose();
    }

    /// <summary>A shell starts background jobs with SIGINT ignored, and their descendants inherit that.</summary>
    private bool IgnoresInterrupt()
    {
        const string Field = "SigIgn:";
        const ulong Interrupt = 1UL << 1;
        var status = $"/proc/{_process.Id.ToString(CultureInfo.InvariantCulture)}/status";
        return File.Exists(status)
            && File.ReadLines(status).FirstOrDefault(line => line.StartsWith(Field, StringComparison.Ordinal)) is { } ignored
            && (ulong.Parse(ignored[Field.Length..].Trim(), NumberStyles.HexNumber, CultureInfo.InvariantCulture) & Interrupt) != 0;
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
