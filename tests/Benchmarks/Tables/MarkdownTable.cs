using System.Globalization;
using System.Text.RegularExpressions;

namespace AkkaKv.Benchmarks;

/// <summary>Formats results for the manual, with a column for each system, or for each data set if there is only one system.</summary>
internal static class MarkdownTable
{
    private const int SignificantDigits = 3;

    public static string Of(SuiteResult result, string pattern)
    {
        var rows = result.Rows.Where(row => Regex.IsMatch($"{row.Data}: {row.Work}", pattern)).ToList();
        if (rows.Count == 0) throw new InvalidOperationException($"No result matches the table's pattern {pattern}.");
        var systems = result.Systems.Intersect(rows.Select(row => row.System)).ToList();
        var sets = rows.Select(row => row.Data).Distinct().ToList();
        var isBySet = systems.Count == 1 && sets.Count > 1;
        var columns = isBySet ? sets : systems;

        List<string[]> lines = [["Measure", .. columns], [.. Enumerable.Repeat("---", columns.Count + 1)]];
        foreach (var measure in rows.GroupBy(row => LabelOf(row, namesSet: !isBySet && sets.Count > 1)))
        {
            var cells = measure.ToDictionary(row => isBySet ? row.Data : row.System, CellOf);
            lines.Add([measure.Key, .. columns.Select(column => cells.GetValueOrDefault(column, ""))]);
        }

        return string.Concat(lines.Select(line => $"| {string.Join(" | ", line)} |\n"));
    }

    private static string LabelOf(ReportRow row, bool namesSet) =>
        (namesSet ? $"{row.Data}: " : "") + $"{row.Work} ({(row.Unit == "s/Mop" ? "µs/op" : row.Unit)})";

    private static string CellOf(ReportRow row)
    {
        var range = Rounded(row.Min) == Rounded(row.Max) ? "" : $" ({Rounded(row.Min)}–{Rounded(row.Max)})";
        return Rounded(row.Median) + range + (row.IsPartial ? " (partial)" : "");
    }

    private static string Rounded(double value) => double
        .Parse(value.ToString($"G{SignificantDigits}", CultureInfo.InvariantCulture), CultureInfo.InvariantCulture)
        .ToString("#,0.##", CultureInfo.InvariantCulture);
}
