using System.Globalization;
using System.Text.Json;

namespace AkkaKv.Benchmarks;

/// <summary>The layout and metadata of a report.</summary>
/// <param name="Tables">The table names, in order.</param>
/// <param name="Systems">The columns. Ratios divide the first by each of the others.</param>
/// <param name="Rounds">The number of measurements per cell.</param>
/// <param name="Options">Written to the JSON file, so that the run can be reproduced.</param>
/// <param name="HasRatios">Whether the columns are comparable.</param>
internal sealed record ReportHead(
    IReadOnlyList<string> Tables, IReadOnlyList<string> Systems, int Rounds, object Options, bool HasRatios = true)
{
    /// <summary>Additional ratio columns between any two systems.</summary>
    public IReadOnlyList<(string Numerator, string Denominator)> ExtraRatios { get; init; } = [];
}

/// <summary>The rounds of one workload on one system.</summary>
internal sealed record ReportRow(
    string Data, string Work, string System, string Unit, double Median, double Min, double Max, int Rounds, double? Ratio, bool IsPartial);

/// <summary>Collects the measurements of all rounds and writes their medians, ranges and ratios as tables or JSON.</summary>
internal sealed class Report(ReportHead head)
{
    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web) { WriteIndented = true };

    private readonly List<(string Table, string System, Figure Figure)> _figures = [];
    private readonly List<(string Table, string System, string Work, string Why)> _failures = [];
    private readonly List<string> _notes = [];
    private readonly string _loadBefore = Machine.Load();

    public bool HasFailures => _failures.Count > 0;

    public void Add(string table, string system, Figure figure) => _figures.Add((table, system, figure));

    /// <summary>Records a workload that produced no result or had failed operations.</summary>
    public void AddFailure(string table, string system, string workload, string why)
    {
        Console.Error.WriteLine($"  failed: {why}");
        _failures.Add((table, system, workload, why));
    }

    /// <summary>Adds a note that is printed above the tables.</summary>
    public void AddNote(string note) => _notes.Add(note);

    public void Print(TextWriter output)
    {
        output.WriteLine($"{Machine.Describe()}; load {_loadBefore} before, {Machine.Load()} after; commit {Machine.Commit()}");
        var ratios = head.HasRatios ? $" A column \"/ X\" is {head.Systems[0]} divided by X." : "";
        output.WriteLine($"Median of {head.Rounds} rounds, with (min-max) for throughput.{ratios} ^ higher is better, v lower is better.");
        foreach (var note in _notes)
            output.WriteLine(note);
        foreach (var table in head.Tables.Where(table => RowsOf(table).Any()))
            Print(output, table);
        foreach (var (table, system, workload, why) in _failures)
            output.WriteLine($"FAILED: {table}, {workload}, {system}: {why}");
    }

    public void WriteJson(string file)
    {
        var document = new
        {
            machine = Machine.Describe(),
            load = new { before = _loadBefore, after = Machine.Load() },
            commit = Machine.Commit(),
            options = head.Options,
            systems = head.Systems,
            notes = _notes,
            rows = head.Tables.SelectMany(RowsOf),
            failures = _failures.Select(failure => new { data = failure.Table, failure.System, failure.Work, failure.Why }),
        };
        File.WriteAllText(file, JsonSerializer.Serialize(document, Json) + "\n");
    }

    private void Print(TextWriter output, string table)
    {
        List<(string Numerator, string Denominator)> ratios = head.HasRatios
            ? [.. head.Systems.Skip(1).Select(peer => (head.Systems[0], peer)), .. head.ExtraRatios]
            : [];
        List<string[]> lines = [[table, "unit", .. head.Systems, .. ratios.Select(RatioName)]];
        foreach (var workload in RowsOf(table).GroupBy(row => row.Work))
        {
            var bySystem = workload.ToDictionary(row => row.System);
            lines.Add(
            [
                (IsMoreBetter(table, workload.Key) ? "^ " : "v ") + workload.Key,
                workload.First().Unit,
                .. head.Systems.Select(system => Cell(bySystem.GetValueOrDefault(system))),
                .. ratios.Select(pair => Ratio(bySystem.GetValueOrDefault(pair.Numerator), bySystem.GetValueOrDefault(pair.Denominator))),
            ]);
        }

        var widths = lines[0].Select((_, column) => lines.Max(line => line[column].Length)).ToList();
        output.WriteLine();
        output.WriteLine(Align(lines[0]));
        output.WriteLine(new string('-', Align(lines[0]).Length));
        foreach (var line in lines.Skip(1))
            output.WriteLine(Align(line));

        string RatioName((string Numerator, string Denominator) pair) =>
            pair.Numerator == head.Systems[0] ? $"/ {pair.Denominator}" : $"{pair.Numerator} / {pair.Denominator}";

        // The label and unit are left-aligned, and the numbers are right-aligned.
        string Align(string[] cells) =>
            string.Join("  ", cells.Select((cell, column) => column < 2 ? cell.PadRight(widths[column]) : cell.PadLeft(widths[column])));
    }

    private bool IsMoreBetter(string table, string workload) =>
        _figures.First(entry => entry.Table == table && entry.Figure.Work == workload).Figure.MoreIsBetter;

    private IEnumerable<ReportRow> RowsOf(string table)
    {
        foreach (var workload in _figures.Where(entry => entry.Table == table).GroupBy(entry => entry.Figure.Work))
        {
            var medians = workload.GroupBy(entry => entry.System).ToDictionary(one => one.Key, one => Median(one.Select(entry => entry.Figure.Value)));
            foreach (var one in workload.GroupBy(entry => entry.System))
            {
                var values = one.Select(entry => entry.Figure.Value).ToList();
                double? ratio = medians.TryGetValue(head.Systems[0], out var own) && medians[one.Key] != 0 ? own / medians[one.Key] : null;
                yield return new ReportRow(
                    table, workload.Key, one.Key, one.First().Figure.Unit, medians[one.Key], values.Min(), values.Max(), values.Count,
                    ratio, one.Any(entry => entry.Figure.IsPartial));
            }
        }
    }

    private static string Cell(ReportRow? row) => row is { Rounds: > 1, Unit: "ops/s" or "rows/s" }
        ? $"{Text(row.Median)} ({Text(row.Min)}-{Text(row.Max)})"
        : Text(row?.Median) + (row is { IsPartial: true } ? " (partial)" : "");

    private static string Ratio(ReportRow? numerator, ReportRow? denominator) =>
        Text(denominator is { Median: not 0 } ? numerator?.Median / denominator.Median : null);

    public static double Median(IEnumerable<double> values)
    {
        var sorted = values.Order().ToList();
        return (sorted[(sorted.Count - 1) / 2] + sorted[sorted.Count / 2]) / 2;
    }

    public static string Text(double? number) => number switch
    {
        null => "-",
        >= 1000 => number.Value.ToString("N0", CultureInfo.InvariantCulture),
        >= 10 => number.Value.ToString("0.0", CultureInfo.InvariantCulture),
        _ => number.Value.ToString("0.00", CultureInfo.InvariantCulture),
    };
}
