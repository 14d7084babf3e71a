namespace AkkaKv.Storage;

/// <summary>The result of applying all of a manifest's edits.</summary>
internal sealed class ManifestState
{
    private readonly SortedDictionary<ulong, (int Level, TableInfo Table)> _tables = [];
    private readonly SortedDictionary<ulong, RangeDrop> _drops = [];

    /// <summary>A table that keeps each drop pending, so that not every edit compares all drops with all tables.</summary>
    private readonly Dictionary<ulong, ulong> _blockers = [];

    public ulong NextFileNumber { get; private set; } = 1;

    public ulong OldestLog { get; private set; }

    public ulong LastSequence { get; private set; }

    /// <summary>The live tables, ordered by number.</summary>
    public IEnumerable<(int Level, TableInfo Table)> Tables => _tables.Values;

    /// <summary>The pending range drops, ordered by number.</summary>
    public IEnumerable<RangeDrop> Drops => _drops.Values;

    public TableInfo TableOf(ulong number) => _tables[number].Table;

    public void Apply(VersionEdit edit)
    {
        NextFileNumber = edit.NextFileNumber ?? NextFileNumber;
        OldestLog = edit.OldestLog ?? OldestLog;
        LastSequence = edit.LastSequence ?? LastSequence;
        foreach (var number in edit.Removed)
            _tables.Remove(number);
        foreach (var (level, table) in edit.Added)
            _tables[table.Number] = (level, table);
        foreach (var number in edit.RemovedDrops)
        {
            _drops.Remove(number);
            _blockers.Remove(number);
        }

        foreach (var drop in edit.AddedDrops)
            _drops[drop.Number] = drop;
    }

    /// <summary>
    /// Range drops that are obsolete: every row that they could hide has been flushed, and no live table can contain one.
    /// </summary>
    public List<ulong> FinishedDrops() =>
        [.. Drops.Where(IsFinished).Select(drop => drop.Number)];

    private bool IsFinished(RangeDrop drop)
    {
        if (drop.Sequence > LastSequence || (_blockers.TryGetValue(drop.Number, out var number) && _tables.ContainsKey(number)))
            return false;
        if (_tables.Values.Select(entry => entry.Table).FirstOrDefault(drop.MayConcern) is not { } blocker)
            return true;

        _blockers[drop.Number] = blocker.Number;
        return false;
    }

    /// <summary>Describes a table whose key range would make reads miss rows; null if there is none.</summary>
    public string? FindInvalidRange()
    {
        foreach (var (_, table) in Tables)
        {
            if (table.SmallestKey.Span.SequenceCompareTo(table.LargestKey.Span) > 0)
                return $"the smallest key of table {table.Number} is greater than its largest key";
        }

        var levels = Tables.Where(entry => entry.Level > 0).GroupBy(entry => entry.Level, entry => entry.Table);
        return levels.FirstOrDefault(level => !TableInfo.AreDisjoint(level)) is { } overlapping
            ? $"the tables of level {overlapping.Key} overlap"
            : null;
    }

    /// <summary>Returns a single edit that produces this state from an empty one.</summary>
    public VersionEdit ToEdit() => new()
    {
        NextFileNumber = NextFileNumber,
        OldestLog = OldestLog,
        LastSequence = LastSequence,
        Added = [.. Tables],
        AddedDrops = [.. Drops],
    };
}
