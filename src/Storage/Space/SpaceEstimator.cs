namespace AkkaKv.Storage;

/// <summary>Estimates how many rows of some tables are still visible, from their summaries alone.</summary>
/// <remarks>
/// <para>The sources are added from newest to oldest. The growth of the union of their key sketches is the number of rows that no newer
/// source shadows. Shadowed rows are assumed to be typical of their table, except for rows well above the average size, which are tracked
/// through a sample (<see cref="LargeRows"/>).</para>
/// <para>A sketch's error depends only on the set of keys, so it would bias the estimate permanently. The error is therefore measured where
/// the answer is known, on the oldest tables with disjoint key ranges, and subtracted. The estimate for a single sorted run is
/// exact.</para>
/// </remarks>
/// <param name="drops">The pending range drops.</param>
/// <param name="expiredBefore">See <see cref="IRowClassifier.ExpiredBefore"/>.</param>
/// <param name="shadows">Finds shadowed samples; null to assume that all rows are typical.</param>
internal sealed class SpaceEstimator(IReadOnlyList<RangeDrop> drops, long? expiredBefore, ShadowLookup? shadows)
{
    /// <summary>A row is large if it has this many times the average size of all estimated rows.</summary>
    private const double LargeRowFactor = 1.5;

    /// <summary>Estimates a key range of a view, including its memtables. May read table properties and filters from disk.</summary>
    public static SpaceEstimate Estimate(
        ReadView view, ReadOnlySpan<byte> from, ReadOnlySpan<byte> until, IRowClassifier? classifier, SampleProbes probes)
    {
        var sources = new List<Source>();
        foreach (var memtable in view.Immutable.Prepend(view.Open))
        {
            var summary = MemtableSummary.Of(memtable, from, until, view.Levels.Drops, classifier);
            sources.Add(new Source(summary.Rows, Table: null, Share: 1) { MemtableFilter = summary.Filter });
        }

        var range = PrefixRange.Of(from, until);
        foreach (var table in view.Levels.Tables)
        {
            if (table.Info.Overlaps(from, until))
                sources.Add(SourceOf(table.DescribedInfo, PrefixRange.Of(table.Info).ShareIn(range)));
        }

        return new SpaceEstimator(view.Levels.Drops.All, classifier?.ExpiredBefore, probes.For(view.Levels))
            .Estimate(sources, keepsDeletes: false);
    }

    /// <summary>The table bytes that the rows of the open memtable shadow. May read table properties from disk.</summary>
    public static double BytesShadowedByMemtable(ReadView view)
    {
        var filter = MemtableSummary.Of(view.Open, [], [], view.Levels.Drops, classifier: null).Filter;
        return view.Levels.Tables.Sum(table =>
        {
            var rows = LargeRows.Of(table.Properties.Summary, minimumBytes: 0);
            rows?.Add(filter);
            return table.Info.FileBytes * (rows?.ShadowedShare(shadowedRows: 0) ?? 0);
        });
    }

    /// <summary>Estimates the effect of merging tables.</summary>
    /// <param name="tables">The tables with their properties, newest first.</param>
    /// <param name="keepsDeletes">True if older tables exist, so that a merge cannot discard deletes.</param>
    public SpaceEstimate Estimate(IEnumerable<TableInfo> tables, bool keepsDeletes) =>
        Estimate([.. tables.Select(table => SourceOf(table, share: 1))], keepsDeletes);

    /// <summary>The approximate share of a table's rows that range drops hide.</summary>
    public double DroppedShareOf(TableInfo table)
    {
        var share = 0.0;
        foreach (var drop in drops)
        {
            if (drop.MayConcern(table))
                share += PrefixRange.Of(table).ShareIn(PrefixRange.Of(drop.From.Span, drop.Until.Span));
        }

        return Math.Min(share, 1);
    }

    private SpaceEstimate Estimate(List<Source> sources, bool keepsDeletes)
    {
        var (visibleRows, largeRows) = (VisibleRows(sources), FindLargeRows(sources));
        double live = 0, tombstones = 0, expired = 0, tableBytes = 0, liveBytes = 0;
        for (var i = 0; i < sources.Count; i++)
        {
            var (rows, table, share) = sources[i];
            var kept = share * (table is null ? 1 : 1 - DroppedShareOf(table));
            tableBytes += share * (table?.FileBytes ?? 0);
            if (rows is null)
            {
                live += kept * (table!.Properties.Rows - table.Properties.Deletes);
                liveBytes += kept * table.FileBytes;
            }
            else if (rows.Rows > 0)
            {
                var visible = kept * visibleRows[i] / rows.Rows;
                var (expiredRows, expiredBytes) = rows.ExpiredBy(expiredBefore);
                live += visible * (rows.Rows - rows.Deletes - rows.Tombstones - expiredRows);
                tombstones += visible * rows.Tombstones;
                expired += visible * expiredRows;
                var keptBytes = rows.Bytes - expiredBytes - (keepsDeletes ? 0 : rows.DeleteBytes);
                var shadowedShare = largeRows[i]?.ShadowedShare(rows.Rows - visibleRows[i]);
                liveBytes += (kept * (1 - shadowedShare) ?? visible) * keptBytes / rows.Bytes * (table?.FileBytes ?? 0);
            }
        }

        return new SpaceEstimate
        {
            LiveRows = Round(live),
            TombstoneRows = Round(tombstones),
            ExpiredRows = Round(expired),
            TableBytes = Round(tableBytes),
            ReclaimableBytes = Round(tableBytes - liveBytes),
        };

        static long Round(double number) => Math.Max(0, (long)Math.Round(number));
    }

    /// <summary>The large rows of each table that has any, with the lookups in all newer sources.</summary>
    private LargeRows?[] FindLargeRows(List<Source> sources)
    {
        var minimumBytes =
            LargeRowFactor * sources.Sum(source => source.Rows?.Bytes ?? 0) / Math.Max(1, sources.Sum(source => source.Rows?.Rows ?? 0));
        var large = sources
            .Select(source => shadows is null || source is not { Table: { }, Share: 1 } ? null : LargeRows.Of(source.Rows, minimumBytes))
            .ToArray();
        if (Array.TrueForAll(large, rows => rows is null))
            return large;

        foreach (var filter in sources.Select(source => source.MemtableFilter).OfType<byte[]>())
            Array.ForEach(large, rows => rows?.Add(filter));
        foreach (var pairs in OverlappingTables(sources).Where(pair => large[pair.Older] is not null).GroupBy(pair => pair.Newer))
        {
            var probes = shadows!(sources[pairs.Key].Table!, [.. pairs.Select(pair => sources[pair.Older].Table!)]);
            foreach (var (pair, probe) in pairs.Zip(probes))
                large[pair.Older]!.Add(probe);
        }

        return large;
    }

    /// <summary>The indexes of all pairs of tables whose prefix ranges overlap, in time proportional to their number.</summary>
    private static IEnumerable<(int Newer, int Older)> OverlappingTables(List<Source> sources)
    {
        var tables = sources.Index().Where(source => source.Item.Table is not null)
            .Select(source => (source.Index, Range: PrefixRange.Of(source.Item.Table!))).OrderBy(table => table.Range.First).ToArray();
        for (var i = 0; i < tables.Length; i++)
        {
            for (var j = i + 1; j < tables.Length && tables[j].Range.First <= tables[i].Range.Last; j++)
                yield return (Math.Min(tables[i].Index, tables[j].Index), Math.Max(tables[i].Index, tables[j].Index));
        }
    }

    /// <summary>
    /// The rows of each source that no newer source shadows. Individual values are noisy, but their errors cancel in a sum.
    /// </summary>
    private static double[] VisibleRows(List<Source> sources)
    {
        var visible = sources.Select(source => (double)(source.Rows?.Rows ?? 0)).ToArray();

        // A table that extends beyond the range has mostly unrelated keys, whose error would swamp the estimate.
        var whole = Enumerable.Range(0, sources.Count).Where(i => sources[i] is { Rows.Rows: > 0, Share: 1 }).ToList();
        var disjoint = OldestDisjoint([.. whole.Select(i => sources[i])]);
        if (disjoint.Count == whole.Count)
            return visible;

        var union = new KeySketch();
        var count = 0.0;
        for (int start = 0, end; start < whole.Count; start = end)
        {
            // The outputs of one compaction are disjoint and alike, so they are counted together.
            var rows = 0L;
            for (end = start; end < whole.Count && (end == start || sources[whole[end]].IsSiblingOf(sources[whole[start]])); end++)
            {
                union.UnionWith(sources[whole[end]].Rows!.Keys);
                rows += sources[whole[end]].Rows!.Rows;
            }

            var before = count;
            count = union.Count();
            for (var i = start; i < end; i++)
                visible[whole[i]] *= (count - before) / rows;
        }

        var known = new KeySketch();
        disjoint.ForEach(source => known.UnionWith(source.Rows!.Keys));
        var correction = (count + disjoint.Sum(source => source.Rows!.Rows) - known.Count()) / count;
        whole.ForEach(i => visible[i] *= correction);
        return visible;
    }

    /// <summary>Greedily selects sources that cannot share a key, starting with the oldest.</summary>
    private static List<Source> OldestDisjoint(List<Source> sources)
    {
        if (sources is [.., { Table: null } oldest])
            return [oldest];

        var byKey = Comparer<Source>.Create((one, other) =>
            one.Table!.Overlaps(other.Table!) ? 0 : KeyOrder.Instance.Compare(one.Table.SmallestKey, other.Table!.SmallestKey));
        var disjoint = new List<Source>();
        for (var i = sources.Count - 1; i >= 0 && sources[i].Table is not null; i--)
        {
            if (disjoint.BinarySearch(sources[i], byKey) is < 0 and var position)
                disjoint.Insert(~position, sources[i]);
        }

        return disjoint;
    }

    private static Source SourceOf(TableInfo table, double share) => new(table.Properties.Summary, table, share);

    /// <summary>A table or memtable.</summary>
    /// <param name="Rows">Null for a table without a summary, all of whose rows count as live.</param>
    /// <param name="Table">Null for a memtable.</param>
    /// <param name="Share">The share of the source that lies in the estimated range.</param>
    private readonly record struct Source(RowSummary? Rows, TableInfo? Table, double Share)
    {
        public byte[]? MemtableFilter { get; init; }

        public bool IsSiblingOf(Source other) => Table is not null && Table.LargestSequence == other.Table?.LargestSequence;
    }
}
