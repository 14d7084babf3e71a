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

    private readonly FieldEntries _fieldEntries = new();

    /// <summary>The number of expired entries that one page may skip.</summary>
    public int SkipLimit => 32 * rowLimit;

    /// <summary>True if some entries may be stale.</summary>
    public bool NeedsSweep(KeyIndexState state) => !state.Stale.IsEmpty || state.Fields.Any(NeedsSweep);

    /// <summary>Indexes the keys of the next rows in token order.</summary>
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
    /// Indexes a field of the next keys of its prefix. They come from the complete key index, so the cost does not depend on other keys.
    /// </summary>
    public (List<KeyChange> Changes, KeyIndexState Next) BuildField(KeyIndexState state, ISnapshot rows, IKeyIndexStore entries)
    {
        var field = state.Fields.First(field => field.BuildFrom is not null);
        var keys = KeyBounds.OfPrefix(field.Index.Prefix.AsMemory()).Intersect(new KeyBounds(field.BuildFrom, default));
        var changes = new List<KeyChange>();
        var (count, bytes) = (0, 0L);
        foreach (var (key, _) in entries.Scan(keys.From, keys.Until))
        {
            var row = rows.Get(RowKey.Of(key.Span)).GetValueOrDefault();
            var added = _fieldEntries.Of(field.Index, key.Span, row.Span);
            changes.AddRange(added);
            bytes += Math.Max(row.Length, LookupBytes) + added.Sum(entry => entry.Key.Length);
            if (++count == rowLimit || bytes >= ByteLimit)
                return (changes, state.With(field with { BuildFrom = KeyBounds.After(key.Span) }));
        }

        return (changes, state.With(field with { BuildFrom = null }));
    }

    /// <summary>
    /// Scans the next entries, and removes those that their rows do not have. It looks up the entries of the swept tokens, because a
    /// dropped range may have been written to since, and the entries of fields that may have expired.
    /// </summary>
    public (List<KeyChange> Changes, KeyIndexState Next) Sweep(KeyIndexState state, ISnapshot rows, IKeyIndexStore entries, long? now)
    {
        if (!state.IsSweeping) state = BeginSweep(state);
        var field = state.FieldOf(state.SweptIndex);
        if (field is null && state.SweptIndex != KeyChange.KeyOrder) return ([], SweepNextField(state));

        var changes = new List<KeyChange>();
        var (count, bytes) = (0, 0L);
        byte[]? next = null;
        foreach (var entry in entries.Scan(state.SweepFrom, default, state.SweptIndex))
        {
            bytes += entry.Key.Length;
            if (state.Sweeping.Contains(entry.Token) || (field is not null && entry.Lifetime.MayHaveEndedBy(now)))
            {
                var row = rows.Get(RowKey.Of(entry.IndexedKey.Span));
                if (row is not null || field is not null) bytes += Math.Max(row?.Length ?? 0, LookupBytes);
                if (row is null || !HasEntry(row.Value.Span, entry, field?.Index))
                    changes.Add(entry with { Key = entry.Key.ToArray(), Lifetime = KeyLifetime.None });
            }

            if (++count < EntriesPerRow * rowLimit && changes.Count < rowLimit && bytes < ByteLimit) continue;
            next = RowKey.After(entry.Key.Span);
            break;
        }

        if (field is not null) state = state.With(field with { Kept = field.Kept + count - changes.Count });
        return (changes, next is null ? SweepNextField(state) : state with { SweepFrom = next });
    }

    /// <summary>
    /// Compaction drops expired values without a note, and their terms are then unknown. A sweep after each doubling removes such entries
    /// at a constant cost per write.
    /// </summary>
    private bool NeedsSweep(FieldIndexState field) => field.Expiring >= Math.Max(rowLimit, field.Kept);

    private KeyIndexState BeginSweep(KeyIndexState state) =>
        state.Stale.IsEmpty ? SweepNextField(state) : state with { Sweeping = state.Stale, Stale = TokenSet.Empty };

    private KeyIndexState SweepNextField(KeyIndexState state)
    {
        var next = state.Fields.Where(field => field.Id > state.SweptIndex && (!state.Sweeping.IsEmpty || NeedsSweep(field)))
            .MinBy(field => field.Id);
        return next is null
            ? state with { Sweeping = TokenSet.Empty, SweptIndex = KeyChange.KeyOrder, SweepFrom = [] }
            : state.With(next with { Expiring = 0, Kept = 0 }) with { SweptIndex = next.Id, SweepFrom = [] };
    }

    private bool HasEntry(ReadOnlySpan<byte> row, KeyChange entry, FieldIndex? index) => index is null
        ? RecordOutline.Of(row).IsIndexed
        : _fieldEntries.Of(index, entry.IndexedKey.Span, row).Exists(own => own.Key.Span.SequenceEqual(entry.Key.Span));
}
