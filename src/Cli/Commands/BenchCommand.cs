using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

internal static class BenchCommand
{
    private const string Description =
        "Measure a cluster's throughput and latency. Runs the .NET client on this machine and writes keys under bench/ that expire after "
        + "an hour. The workload competes with other clients for CPU and disk.";

    private static readonly TimeSpan LineInterval = TimeSpan.FromSeconds(1);

    public static Command Create(Terminal terminal)
    {
        var command = new Command("bench", Description);
        var reads = IntegerOption.Create("--reads", "Percentage of requests that are reads", 0, 100, 50);
        var bytes = IntegerOption.Create("--value-bytes", "Value size in bytes", 0, 1_048_576, 100);
        var keys = IntegerOption.Create("--keys", "Number of distinct keys", 1, 1_000_000, 10_000);
        var hot = new Option<bool>("--hot") { Description = "Use a skewed (Zipf, exponent 0.99) instead of a uniform key distribution" };
        var parallel = IntegerOption.Create("--parallel", "Maximum requests in flight", 1, 10_000, 64);
        var rate = IntegerOption.Create("--rate", "Target requests per second (0 for unlimited)", 0, 1_000_000, 0);
        var time = Durations.Option("--time", "How long to measure [default: 10s]");
        var save = new Option<string?>("--save") { Description = "Save the result to a file", HelpName = "FILE" };
        var compare = new Option<string?>("--compare") { Description = "Compare with a saved result", HelpName = "FILE" };
        foreach (var option in new Option[] { reads, bytes, keys, hot, parallel, rate, time, save, compare }) command.Add(option);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(5), "Request timeout");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            var baseline = parsed.GetValue(compare) is { } file ? BenchReport.Load(file) : null;
            var workload = new BenchWorkload
            {
                ReadPercent = parsed.GetValue(reads),
                ValueBytes = parsed.GetValue(bytes),
                Keys = parsed.GetValue(keys),
                HasHotKeys = parsed.GetValue(hot),
                Parallel = parsed.GetValue(parallel),
                Rate = parsed.GetValue(rate),
                Seconds = (parsed.GetValue(time) ?? TimeSpan.FromSeconds(10)).TotalSeconds,
            };
            await using var connection = AkkaKvCluster.Connect(await client.ForLanesAsync(parsed, terminal, cancellationToken));
            var result = await RunAsync(new BenchRun(connection, workload, terminal.Time), workload, terminal, cancellationToken);
            if (parsed.GetValue(save) is { } target) BenchReport.Save(target, result);
            if (client.IsJson(parsed)) terminal.WriteJsonLine(json => JsonSerializer.Serialize(json, result, JsonSerializerOptions.Web));
            else BenchReport.Print(result, baseline, terminal.OutputConsole());
            return (int)(result.Failures.Count == 0 ? ExitCode.Success : ExitCode.Failed);
        });
        return command;
    }

    private static async Task<BenchResult> RunAsync(BenchRun run, BenchWorkload workload, Terminal terminal, CancellationToken stop)
    {
        try
        {
            terminal.Error.WriteLine(string.Create(
                CultureInfo.InvariantCulture, $"Writing {workload.Keys:N0} keys, then measuring for {workload.Seconds:0.#} s"));
            await run.FillAsync(stop);
        }
        catch (AkkaKvException exception) when (exception.Failure is Unauthorized or Forbidden)
        {
            throw new CliException(ExitCode.Failed, exception.Failure.Message, error: exception.Failure.Error);
        }
        catch (AkkaKvException exception)
        {
            throw new CliException(
                ExitCode.Unavailable, exception.Failure.Message, ConnectionFaults.NextStepAfter(exception), exception.Failure.Error);
        }

        var measured = run.MeasureAsync(stop);
        var before = 0L;
        await foreach (var second in Ticks.UntilAsync(measured, LineInterval, terminal.Time, CancellationToken.None))
        {
            var completed = run.Completed;
            terminal.Error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{second,4} s  {completed - before,9:N0} requests/s"));
            before = completed;
        }

        return await measured;
    }
}
