using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Computes the bounded steps that build a key index and sweep it. Each step yields the changes and the state to commit.</summary>
/// <param name="rowLimit">The number of rows that one step may read.</param>
internal sealed class KeyIndexSteps(int rowLimit = 8_192)
{
    /// <summary>The number of bytes that one step may read from the store's rows.</summary>
    private const int ByteLimit = 4 * 1024 * 1024;

    /// <summary>The least that a successful lookup reads: one block.</summary>
    private const int LookupBytes = 4_096;

    /// <summary>How many index entries cost about as much to scan as one row.</summary>
    private const int EntriesPerRow = 8;

    /// <summary>The number of expired entries that one page may skip.</summary>
    public int SkipLimit => 32 * rowLimit;

    /// <summary>Indexes the next rows in token order.</summary>
    public (List<KeyChange> Changes, KeyIndexState Next) Build(KeyIndexState state, ISnapshot rows)
    {
        var changes = new List<KeyChange>();
        var (count, bytes) = (0, 0L);
        foreach (var row in rows.Scan(state.BuildFrom, RowKey.End))
        {
            if (RowKey.IsRecord(row.Key.Span) && KeyLifetime.Of(RecordOutline.Of(row.Value.Span)) is { IsIndexed: true } lifetime)
                changes.Add(new KeyChange(RowKey.KeyOf(row.Key).ToArray(), lifetime));
            bytes += row.Key.Length + row.Value.Length;
            if (++count == rowLimit || bytes >= ByteLimit) return (changes, state with { BuildFrom = RowKey.After(row.Key.Span) });
        }

        return (changes, state with { BuildFrom = null });
    }

    /// <summary>
    /// Scans the next entries in key order, and removes those of the swept tokens that have no indexed row. Each of them is looked up,
    /// because a dropped range may have been written to since.
    /// </summary>
    public (List<KeyChange> Changes, KeyIndexState Next) Sweep(KeyIndexState state, ISnapshot rows, IKeyIndexStore entries)
    {
        if (state.Sweeping.IsEmpty) state = state with { Sweeping = state.Stale, Stale = TokenSet.Empty };
        var changes = new List<KeyChange>();
        var (count, bytes) = (0, 0L);
        foreach (var (key, _) in entries.Scan(state.SweepFrom, default))
        {
            bytes += key.Length;
            if (state.Sweeping.Contains(Token.Of(key.Span)))
            {
                var rowKey = RowKey.Of(key.Span);
                var row = rows.Get(rowKey);
                if (row is not null) bytes += Math.Max(row.Value.Length, LookupBytes);
                if (row is null || !RecordOutline.Of(row.Value.Span).IsIndexed)
                    changes.Add(new KeyChange(RowKey.KeyOf(rowKey), KeyLifetime.None));
            }

            if (++count == EntriesPerRow * rowLimit || changes.Count == rowLimit || bytes >= ByteLimit)
                return (changes, state with { SweepFrom = RowKey.After(key.Span) });
        }

        return (changes, state with { Sweeping = TokenSet.Empty, SweepFrom = [] });
    }
}
