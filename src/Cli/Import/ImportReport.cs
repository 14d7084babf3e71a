using System.Globalization;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>The final report of an import: counts on standard output, failures on standard error.</summary>
internal sealed class ImportReport
{
    private readonly IRecordSource _source;
    private readonly Importer _importer;
    private readonly TimeSpan _elapsed;

    public ImportReport(IRecordSource source, Importer importer, TimeSpan elapsed)
    {
        _source = source;
        _importer = importer;
        _elapsed = elapsed;
    }

    private double PerSecond => _importer.Acknowledged / Math.Max(_elapsed.TotalSeconds, 0.001);

    private string Throughput => string.Create(CultureInfo.InvariantCulture, $"in {_elapsed.TotalSeconds:N1} s ({PerSecond:N0}/s)");

    /// <param name="terminal">The streams of the process.</param>
    /// <param name="isJson">True for one JSON object, false for text.</param>
    /// <param name="state">The saved position, if the import is incomplete and can be resumed.</param>
    public void Print(Terminal terminal, bool isJson, ImportState? state)
    {
        var failures = _importer.Failures;
        if (!_source.ReportsFailures)
            PrintLines(terminal, failures);
        PrintLines(terminal, _importer.Remarks);
        if (_importer.Skipped > 0)
        {
            terminal.Error.WriteLine(
                $"Skipped {Phrases.Count(_importer.Skipped, "record")}: held locks and repair state are not imported.");
        }

        if (_importer.Expired > 0)
            terminal.Error.WriteLine($"Skipped {Phrases.Count(_importer.Expired, "expired record")}.");
        if (_importer.Duplicates is { FirstLine: { } line } duplicates)
        {
            var advice = _importer.AllowsLoss
                ? "Only the last record for each key is kept."
                : $"Only one record for each key is kept. Make the keys unique, or use {AllowLossOption.Name} to keep the last.";
            terminal.Error.WriteLine($"Records with a duplicate key: {duplicates.Count:N0}, such as {_source.PlaceOf(line)}. {advice}");
        }

        if (state is not null && _importer.Position.Lines > 0)
        {
            var done = _source.Locate(_importer.Position.Lines);
            var file = done.File is null ? "" : $" of {done.File}";
            terminal.Error.WriteLine($"The import is complete through line {done.Line:N0}{file}; use --resume to continue.");
        }

        if (isJson)
            PrintJson(terminal);
        else
            terminal.WriteLine($"{Phrases.Count(_importer.Acknowledged, "record")} acknowledged, {failures.Count:N0} failed, {Throughput}");
    }

    private void PrintLines(Terminal terminal, LineRemarks remarks)
    {
        foreach (var (line, reason) in remarks.First)
            terminal.Error.WriteLine($"{_source.PlaceOf(line)}: {reason}");
        if (remarks.Count > LineRemarks.ShownLimit)
            terminal.Error.WriteLine($"... and {remarks.Count - LineRemarks.ShownLimit:N0} more");
    }

    private void PrintJson(Terminal terminal) => terminal.WriteJsonLine(writer =>
    {
        writer.WriteStartObject();
        writer.WriteNumber("acknowledged", _importer.Acknowledged);
        writer.WriteNumber("failed", _importer.Failures.Count);
        writer.WriteNumber("expired", _importer.Expired);
        writer.WriteNumber("duplicates", _importer.Duplicates.Count);
        writer.WriteNumber("lines", _importer.LinesRead);
        writer.WriteNumber("linesDone", _importer.Position.Lines);
        writer.WriteNumber("seconds", Math.Round(_elapsed.TotalSeconds, 3));
        writer.WriteNumber("perSecond", Math.Round(PerSecond));
        if (!_source.ReportsFailures)
            WriteFailures(writer);
        writer.WriteEndObject();
    });

    private void WriteFailures(Utf8JsonWriter writer)
    {
        writer.WriteStartArray("failures");
        foreach (var (line, reason) in _importer.Failures.First)
        {
            var place = _source.Locate(line);
            writer.WriteStartObject();
            if (place.File is not null)
                writer.WriteString("file", place.File);
            writer.WriteNumber("line", place.Line);
            writer.WriteString("reason", reason);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }
}
