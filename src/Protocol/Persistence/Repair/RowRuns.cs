namespace AkkaKv.Protocol;

/// <summary>The consecutive rows that a recovery replays after a sequence number. The first ones may hold earlier events.</summary>
/// <param name="DeletedTo">The sequence number.</param>
/// <param name="Rows">The rows; empty if the next event is missing.</param>
internal sealed record RowRun(long DeletedTo, IReadOnlyList<EventRow> Rows)
{
    /// <summary>The number of the first row.</summary>
    public long First => Rows.Count > 0 ? Rows[0].Number : DeletedTo + 1;

    /// <summary>The highest sequence number.</summary>
    public long End => Rows.Count > 0 ? Rows[^1].Last : DeletedTo;
}

/// <summary>Splits a log at its gaps. Pure.</summary>
internal sealed class RowRuns
{
    private readonly List<List<EventRow>> _runs = [];

    /// <param name="rows">The rows in ascending order. Rows of different histories can overlap.</param>
    public RowRuns(IEnumerable<EventRow> rows)
    {
        var byNextRow = new Dictionary<long, List<EventRow>>();
        foreach (var row in rows)
        {
            if (!byNextRow.Remove(row.Number, out var run))
            {
                run = [];
                _runs.Add(run);
            }

            run.Add(row);
            byNextRow.TryAdd(row.Last + 1, run);
        }
    }

    public RowRun After(long sequenceNr)
    {
        var rows = _runs.Find(run => run[0].Number <= sequenceNr + 1 && run[^1].Last > sequenceNr)
            ?? _runs.Find(run => run[^1].Last == sequenceNr);
        return new RowRun(sequenceNr, rows ?? []);
    }
}
