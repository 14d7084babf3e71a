using System.Diagnostics;

namespace AkkaKv.Cli;

/// <summary>
/// A node in a separate <c>akkakv node</c> process, with its output sent to a log file. The node stops when its standard input closes,
/// which works on every platform and leaves no orphan if this process is killed.
/// </summary>
internal sealed class ChildNode : LocalNode
{
    private const int ExitCodeOfSignal = 128;

    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(30);

    private readonly Process _process;
    private readonly TimeProvider _time;

    private ChildNode(NodePlan plan, Process process, TimeProvider time)
        : base(plan)
    {
        _process = process;
        _time = time;
        Ended = FollowAsync();
    }

    public override int ProcessId => _process.Id;

    public override Task<NodeEnd> Ended { get; }

    public static ChildNode Start(NodePlan plan, TimeProvider time)
    {
        var start = ThisExecutable.StartInfo("node", "--config", plan.ConfigPath, NodeCommand.UntilInputClosesOption);
        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        return new ChildNode(plan, Process.Start(start)!, time);
    }

    public override async Task StopAsync()
    {
        _process.StandardInput.Close();
        try
        {
            await Ended.WaitAsync(StopLimit, _time);
        }
        catch (TimeoutException)
        {
            _process.Kill();
            await Ended;
        }
    }

    /// <summary>Kills the process to simulate a crash.</summary>
    public async Task KillAsync()
    {
        _process.Kill();
        await Ended;
    }

    private async Task<NodeEnd> FollowAsync()
    {
        var log = LogFile.Append(Plan.LogPath);
        await using (log)
        {
            await log.WriteLineAsync($"--- {Plan.Name} started as process {_process.Id}, {_time.GetUtcNow():u}");
            var (message, hasLeft) = ("", false);
            var leaving = $"{Plan.Name} {NodeCommand.HasLeft}";
            var output = CopyAsync(_process.StandardOutput, log, line => hasLeft |= line.StartsWith(leaving, StringComparison.Ordinal));
            var error = CopyAsync(_process.StandardError, log, line => message = IsError(line) || message.Length == 0 ? line : message);
            await Task.WhenAll(_process.WaitForExitAsync(), output, error);
            var end = hasLeft ? NodeEnd.Left : new NodeEnd(_process.ExitCode, Describe(_process.ExitCode, message));
            await log.WriteLineAsync($"--- {Plan.Name} {end.Reason}");
            return end;
        }
    }

    private static async Task CopyAsync(StreamReader source, TextWriter log, Action<string> onLine)
    {
        while (await source.ReadLineAsync() is { } line)
        {
            onLine(line);
            await log.WriteLineAsync(line);
        }
    }

    private static bool IsError(string line) => line.StartsWith(CliApplication.FaultPrefix, StringComparison.Ordinal);

    private static string Describe(int exitCode, string message) => exitCode switch
    {
        0 => "has stopped",
        > ExitCodeOfSignal => $"was terminated by signal {exitCode - ExitCodeOfSignal}",
        _ => $"exited with code {exitCode}: {(IsError(message) ? message[CliApplication.FaultPrefix.Length..] : message)}",
    };
}
