using System.Globalization;
using System.Text.Json;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>Prints, saves and loads benchmark results, optionally comparing them with a baseline.</summary>
internal static class BenchReport
{
    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web) { WriteIndented = true };

    /// <exception cref="CliException">The file does not contain a benchmark result.</exception>
    public static BenchResult Load(string file)
    {
        try
        {
            var result = JsonSerializer.Deserialize<BenchResult>(File.ReadAllBytes(file), Json);
            return result is { Shape: not null, Reads: not null, Writes: not null }
                ? result
                : throw new JsonException("\"shape\", \"reads\" or \"writes\" is missing.");
        }
        catch (JsonException exception)
        {
            throw new CliException(
                ExitCode.Usage, $"{file} is not a saved benchmark result: {exception.Message}", "Create one with --save FILE.", "BadInput");
        }
    }

    public static void Save(string file, BenchResult result) => File.WriteAllText(file, JsonSerializer.Serialize(result, Json) + "\n");

    public static void Print(BenchResult result, BenchResult? baseline, IAnsiConsole console)
    {
        console.WriteLine(result.Shape.ToString());
        if (baseline is not null && baseline.Shape with { Seconds = 0 } != result.Shape with { Seconds = 0 })
            console.WriteLine($"The saved result used a different workload: {baseline.Shape}");
        var table = new Table().Border(TableBorder.Rounded).AddColumn("");
        foreach (var column in new[] { "Requests/s", "p50", "p90", "p99", "p99.9", "Max" })
            table.AddColumn(column, each => each.RightAligned());
        AddRows("reads", result.Reads, baseline?.Reads);
        AddRows("writes", result.Writes, baseline?.Writes);
        console.Write(table);
        foreach (var (error, count) in result.Failures.OrderByDescending(failure => failure.Value))
            console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{count:N0} requests failed: {error}"));

        void AddRows(string name, BenchTimes times, BenchTimes? before)
        {
            if (times.Count == 0) return;
            AddRow(name, times, Milliseconds);
            if (before is not { Count: > 0 }) return;
            AddRow("  baseline", before, Milliseconds);
            var ratios = Statistics(times)
                .Zip(Statistics(before), (now, then) => then == 0 ? "" : (now / then).ToString("0.00", CultureInfo.InvariantCulture));
            table.AddRow(["  ratio", .. ratios]);
        }

        void AddRow(string name, BenchTimes times, Func<double, string> text) =>
            table.AddRow([name, times.PerSecond.ToString("N0", CultureInfo.InvariantCulture), .. Statistics(times).Skip(1).Select(text)]);
    }

    private static double[] Statistics(BenchTimes times) => [times.PerSecond, times.P50, times.P90, times.P99, times.P999, times.Longest];

    private static string Milliseconds(double time) => time.ToString(time < 10 ? "0.00" : "N0", CultureInfo.InvariantCulture) + " ms";
}
