using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Merges the members' copies of a range into one row per key. Pure.</summary>
/// <remarks>
/// Ordinary keys are merged as in read repair. Strong keys are not, because the record with the highest ballot may never have been chosen.
/// As in a linearizable read, a record counts only if a majority of the owners holds it. A <see cref="LocalExport"/> that
/// has no majority takes the newest record instead, as the next consensus round among the same owners would.
/// </remarks>
internal static class CopyMerge
{
    /// <summary>Merges the rows up to a token.</summary>
    /// <returns>
    /// The rows in row key order, including tombstones. A strong key has an empty record if no majority agrees on it. A
    /// <see cref="IsHidden">hidden</see> key has the first copy's record.
    /// </returns>
    public static List<ReplicaRow> Merge(Ring ring, int partition, IReadOnlyList<ReplicaCopy> copies, Token last, bool takesNewest = false)
    {
        var filled = copies.Where(copy => copy.Rows.Count > 0).ToArray();
        var (positions, heads) = (new int[filled.Length], new List<(ReplicaId Source, ReplicaRow Row)>());
        var merged = new List<ReplicaRow>(filled.Select(copy => copy.Rows.Count).DefaultIfEmpty().Max());
        while (Lowest(filled, positions) is { } lowest && RowKey.TokenOf(lowest.RowKey.Span) <= last)
        {
            heads.Clear();
            for (var i = 0; i < filled.Length; i++)
            {
                if (positions[i] < filled[i].Rows.Count && Compare(filled[i].Rows[positions[i]], lowest) == 0)
                    heads.Add((filled[i].Source, filled[i].Rows[positions[i]++]));
            }

            if (IsHidden(lowest)) merged.Add(lowest);
            else if (!ring.Conflicts.IsStrong(RowKey.KeyOf(lowest.RowKey).Span)) merged.Add(Merged(heads));
            else merged.Add(takesNewest ? Newest(heads) : Chosen(ring.MajorityOf(partition), heads));
        }

        return merged;
    }

    /// <summary>True for the nodes' own state, which a backup does not store.</summary>
    public static bool IsHidden(ReplicaRow row) =>
        ReservedKeys.IsInternal(RowKey.KeyOf(row.RowKey).Span) && !CollectionKeys.Contains(RowKey.KeyOf(row.RowKey).Span);

    private static ReplicaRow? Lowest(ReplicaCopy[] copies, int[] positions)
    {
        ReplicaRow? lowest = null;
        for (var i = 0; i < copies.Length; i++)
        {
            if (positions[i] < copies[i].Rows.Count && (lowest is null || Compare(copies[i].Rows[positions[i]], lowest) < 0))
                lowest = copies[i].Rows[positions[i]];
        }

        return lowest;
    }

    private static ReplicaRow Merged(List<(ReplicaId Source, ReplicaRow Row)> heads)
    {
        var first = heads[0].Row;
        Record? merged = null;
        foreach (var (_, row) in heads)
        {
            if (IsSameVersion(first, row)) continue;
            merged = Record.Merge(merged ?? RecordCodec.Decode(first.Record), RecordCodec.Decode(row.Record));
        }

        return merged is null ? first : first with { Record = RecordCodec.Encode(merged) };
    }

    private static ReplicaRow Chosen(QuorumRequirement majority, List<(ReplicaId Source, ReplicaRow Row)> heads)
    {
        foreach (var (_, candidate) in heads)
        {
            if (majority.Unreachable(owner => heads.Exists(head => head.Source == owner && IsSameVersion(head.Row, candidate))) is null)
                return candidate;
        }

        return heads[0].Row with { Record = default };
    }

    private static ReplicaRow Newest(List<(ReplicaId Source, ReplicaRow Row)> heads)
    {
        var records = heads.Select(head => RegisterCodec.Decode(head.Row.Record)).ToArray();
        var accepted = RegisterInheritance.NewestOf(records).Accepted;
        if (accepted != default) return heads[Array.FindIndex(records, record => record.Accepted == accepted)].Row;

        // The key has not been written since it became strong, so only promises and ordinary records count.
        var ordinary = heads.Where((_, index) => records[index] is { HasAccepted: false, Register.Before: not null }).ToList();
        return ordinary.Count > 0 ? Merged(ordinary) : heads[0].Row;
    }

    private static int Compare(ReplicaRow left, ReplicaRow right) =>
        ReferenceEquals(left, right) ? 0 : left.RowKey.Span.SequenceCompareTo(right.RowKey.Span);

    /// <summary>Equal versions can be encoded differently, for example with different Paxos promises.</summary>
    private static bool IsSameVersion(ReplicaRow left, ReplicaRow right) =>
        ReferenceEquals(left, right) || left.Record.Span.SequenceEqual(right.Record.Span)
        || RangeHashes.HashOf(left) == RangeHashes.HashOf(right);
}
