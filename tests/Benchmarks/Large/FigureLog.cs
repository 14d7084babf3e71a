using System.Diagnostics;

namespace AkkaKv.Benchmarks;

/// <summary>Adds one system's figures to the report. Each is printed and saved at once, so an interrupted run loses nothing.</summary>
internal sealed class FigureLog(Report report, string system, string? jsonFile)
{
    private readonly Stopwatch _clock = Stopwatch.StartNew();

    /// <summary>The table that receives the next figures.</summary>
    public string Table { get; set; } = "";

    /// <summary>Records a figure for which a higher value is better.</summary>
    public void Rate(string name, double value, string unit, bool isPartial = false) =>
        Add(new Figure(name, value, unit, true, isPartial));

    /// <summary>Records a figure for which a lower value is better.</summary>
    public void Cost(string name, double value, string unit, bool isPartial = false) =>
        Add(new Figure(name, value, unit, false, isPartial));

    public void Progress(string text) => Console.Error.WriteLine($"[{_clock.Elapsed:hh\\:mm\\:ss}] {system}, {Table}: {text}");

    public void Note(string text)
    {
        Progress(text);
        report.AddNote($"{system}, {Table}: {text}");
        Save();
    }

    public void Failure(string phase, string why)
    {
        report.AddFailure(Table, system, phase, why);
        Save();
    }

    private void Add(Figure figure)
    {
        // A ratio has no value if nothing was counted, such as the table size of data that fits in a memtable.
        if (!double.IsFinite(figure.Value))
            return;
        Progress($"{figure.Work} = {Report.Text(figure.Value)} {figure.Unit}{(figure.IsPartial ? " (partial)" : "")}");
        report.Add(Table, system, figure);
        Save();
    }

    private void Save()
    {
        if (jsonFile is not null)
            report.WriteJson(jsonFile);
    }
}
