using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Threading.Channels;

namespace AkkaKv.Cluster.Tests;

/// <summary>A run of the command line in a process of its own, with its lines as events.</summary>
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

    /// <summary>What the process reads.</summary>
    public Stream Input => _process.StandardInput.BaseStream;

    /// <summary>Everything it has said, for the message of a failing test.</summary>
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

    /// <summary>Starts one that was built elsewhere (<see cref="ReleasedBuild"/>); null for this build.</summary>
    public static AkkaKvProcess StartBuild(string? program, params IEnumerable<string> arguments) =>
        new(program is null ? [.. Program, .. arguments] : ["dotnet", program, .. arguments]);

    /// <summary>Starts one on a host of its own (<see cref="NetworkNamespaces"/>).</summary>
    public static AkkaKvProcess StartIn(string networkNamespace, params IEnumerable<string> arguments) =>
        // The process of ip becomes that of the command.
        new(["ip", "netns", "exec", networkNamespace, .. Program, .. arguments]);

    /// <summary>Starts one on a terminal of its own: what is written to <see cref="Input"/> is typed there.</summary>
    public static AkkaKvProcess StartOnTerminal(params IEnumerable<string> arguments) =>
        // Whoever runs the tests may let its children ignore Ctrl-C; a terminal does not. A shell that stayed beside the program would die of it.
        new(["script", "-qec", $"exec env --default-signal=INT {string.Join(' ', Program.Concat(arguments).Select(Quoted))}", "/dev/null"]);

    /// <summary>Starts one whose output goes through a pipe to a shell command. The last line is "ended with" and its exit code.</summary>
    public static AkkaKvProcess StartInto(string reader, params IEnumerable<string> arguments) =>
        new(["bash", "-c", $"\"$@\" | {reader}; echo \"ended with ${{PIPESTATUS[0]}}\"", "bash", .. Program, .. arguments]);

    private static string Quoted(string word) => $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    /// <summary>Waits for a line that holds a text.</summary>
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

    /// <summary>Waits for its end.</summary>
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

    /// <summary>kill -9, and it is gone when this returns.</summary>
    public async Task KillAsync()
    {
        _process.Kill();
        await WaitForExitAsync(TimeSpan.FromSeconds(30));
    }

    /// <summary>Holds the process up, as a machine does that has no time for it.</summary>
    public void Pause() => Signal("-STOP");

    /// <summary>Lets it go on.</summary>
    public void Continue() => Signal("-CONT");

    /// <summary>What Ctrl-C sends; where whoever runs the tests lets its children ignore that, what a service manager sends.</summary>
    public void Interrupt() => Signal(IgnoresInterrupt() ? "-TERM" : "-INT");

    /// <summary>What a service manager and Kubernetes send to stop it.</summary>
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

    /// <summary>A shell starts background jobs with SIGINT ignored, and so do their children's children.</summary>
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
            // Both of its streams end when it does: nobody waits for a line any more.
            if (Interlocked.Decrement(ref _openStreams) == 0) _lines.Writer.TryComplete();
            return;
        }

        lock (_log) _log.AppendLine(line);
        _lines.Writer.TryWrite(line);
    }
}
