using System.Diagnostics;
using System.Net.Sockets;

namespace AkkaKv.Benchmarks;

/// <summary>Measures requests below, at and above each limit. Only those above a limit may be refused, and they must change nothing.</summary>
internal sealed class LimitSuite(LimitOptions options, Report report, CancellationToken stop)
{
    private const string AkkaKv = "AkkaKv", Valkey = "Valkey";
    private const string Time = "Time", Memory = "Peak memory", P99 = "Other client's p99", Longest = "Other client's maximum";
    private const int BudgetMebibytes = 512;

    private sealed record Result(string Name, string? Refusal, bool IsVerified, double Milliseconds, LatencyProbe Probe);

    public static Task<int> RunAsync(LimitOptions options)
    {
        var report = new Report(new ReportHead([Time, Memory, P99, Longest], [AkkaKv, Valkey], Rounds: 1, options, HasRatios: false));
        report.AddNote("Each case has new servers. Peak memory is the highest of any node so far, including loading and verification.");
        report.AddNote("Valkey's time includes the primary's sync, but not replication.");
        var folder = SuiteRun.FolderIn(options.Directory);
        return SuiteRun.RunAsync(report, folder, options.JsonFile, async stop =>
        {
            var suite = new LimitSuite(options, report, stop);
            PrintRow("Request", "Outcome", "Time, ms", "Valkey, ms", "Peak, MiB", "p99, ms", "Max, ms");
            foreach (var name in options.Cases)
            {
                await suite.RunCaseAsync(name, folder);
                Directory.Delete(folder, recursive: true);
            }
        });
    }

    private static void PrintRow(string name, params string[] cells) =>
        Console.Error.WriteLine(name.PadRight(42) + string.Concat(cells.Select(cell => cell.PadLeft(12))));

    private static Result Measure(LimitRequest request, BulkConnection connection, LatencyProbe probe)
    {
        var encoded = BulkConnection.Encode(request.Commands);
        // A full collection during the request would count as the other client's latency.
        GC.Collect();
        var exchange = Task.Factory.StartNew(Exchange, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        probe.RunDuring(exchange);
        var (reply, elapsed) = exchange.GetAwaiter().GetResult();
        var isVerified = reply.Error is null ? request.IsCorrect(reply) : request.IsUnchanged();
        return new Result(request.Name, reply.Error, isVerified, elapsed.TotalMilliseconds, probe);

        (BulkReply Reply, TimeSpan Elapsed) Exchange()
        {
            var started = Stopwatch.GetTimestamp();
            var received = connection.Exchange(encoded, request.Commands.Length);
            return (received, Stopwatch.GetElapsedTime(started));
        }
    }

    private async Task RunCaseAsync(string name, string folder)
    {
        var launch = new NodeLaunch(options.Program, $"memory = {BudgetMebibytes}MiB", options.FirstPort);
        var controls = await RunControlAsync(name, folder);
        await using var nodes = await RespSuite.StartNodesAsync(launch, folder, stop);
        var port = nodes.Nodes[0].RedisPort!.Value;
        try
        {
            _ = Run(name, port, "warm-up", percent: 5).ToList();
            foreach (var percent in options.Percentages)
            {
                foreach (var result in Run(name, port, $"{percent}", percent))
                {
                    nodes.CheckAlive();
                    var peak = nodes.Running.Max(process => process.PeakMemoryBytes) >> 20;
                    AddRow(result, controls[result.Name], peak, mayBeRefused: percent > 100);
                }
            }
        }
        catch (Exception exception) when (exception is IOException or SocketException or InvalidOperationException)
        {
            stop.ThrowIfCancellationRequested();
            report.AddFailure(Time, AkkaKv, name, $"{exception.Message} {nodes.ProcessOf(nodes.Nodes[0]).Tail()}");
        }
    }

    /// <summary>Stops Valkey before AkkaKv starts, because both continue to write in the background.</summary>
    private async Task<Dictionary<string, Result>> RunControlAsync(string name, string folder)
    {
        await using var valkey = (ValkeyServers)await ValkeyServers.StartAsync(folder, stop);
        try
        {
            return options.Percentages.SelectMany(percent => Run(name, valkey.Primary.Port, $"{percent}", percent)).ToDictionary(result => result.Name);
        }
        catch (Exception) when (stop.IsCancellationRequested)
        {
            throw new OperationCanceledException(stop);
        }
    }

    private IEnumerable<Result> Run(string name, int port, string prefix, int percent)
    {
        using var connection = new BulkConnection(port, stop);
        using var other = new BulkConnection(port, stop);
        other.Call("MSET", "ready:1", "", "ready:2", "");
        foreach (var request in LimitCases.All[name](new LimitCases(connection, prefix, percent)))
            yield return Measure(request, connection, new LatencyProbe(other));
    }

    private void AddRow(Result result, Result control, long peakMebibytes, bool mayBeRefused)
    {
        var latencies = result.Probe.Latencies;
        PrintRow(
            result.Name, result.Refusal is null ? "accepted" : "refused", Report.Text(result.Milliseconds), Report.Text(control.Milliseconds),
            $"{peakMebibytes}", Report.Text(latencies.MillisecondsAt(0.99)), Report.Text(latencies.MillisecondsAt(1)));
        AddResult(AkkaKv, result, mayBeRefused);
        AddResult(Valkey, control, mayBeRefused: false);
        report.Add(Memory, AkkaKv, new Figure(result.Name, peakMebibytes, "MiB", MoreIsBetter: false));
        if (peakMebibytes >= BudgetMebibytes) report.AddFailure(Memory, AkkaKv, result.Name, "a node exceeded its budget");
    }

    private void AddResult(string system, Result result, bool mayBeRefused)
    {
        report.Add(Time, system, new Figure(result.Name, result.Milliseconds, "ms", MoreIsBetter: false));
        report.Add(P99, system, new Figure(result.Name, result.Probe.Latencies.MillisecondsAt(0.99), "ms", MoreIsBetter: false));
        report.Add(Longest, system, new Figure(result.Name, result.Probe.Latencies.MillisecondsAt(1), "ms", MoreIsBetter: false));
        if (result.Probe.FirstError is { } error) report.AddFailure(P99, system, result.Name, $"the other client received {error}");
        if (!result.IsVerified)
            report.AddFailure(Time, system, result.Name, result.Refusal is null ? "the result is wrong" : "the refused request changed data");

        if (result.Refusal is null) return;
        if (mayBeRefused) report.AddNote($"{system} refused \"{result.Name}\": {result.Refusal}");
        else report.AddFailure(Time, system, result.Name, result.Refusal);
    }
}
