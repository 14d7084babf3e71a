using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Finds the keys of a backup that the owners already hold, which a repeated restore need not send. Thread-safe.</summary>
/// <remarks>
/// The caller describes each key with a <see cref="TokenState"/>: its size, and the digest and hash of its <see cref="RestoredValue"/>.
/// Where the owners' Merkle trees confirm those hashes, no row is read. An owner that is down is left out, because the earlier run has
/// either stored its rows or left a hint for it.
/// </remarks>
/// <param name="source">The cluster.</param>
/// <param name="scheduler">Leaves time to clients.</param>
internal sealed class KeyConfirmation(IExportSource source, BackgroundScheduler scheduler)
{
    /// <summary>If the keys lie among many others, as those of a prefix can, sending them again costs less than finding them.</summary>
    private const int BytesReadPerByte = 4;

    private readonly StraySurveys _surveys = new(source);

    /// <summary>For each key, true if it is confirmed.</summary>
    /// <param name="expected">The keys, in token order.</param>
    /// <param name="run">A new name that all requests of one run share (<see cref="StraySurveys"/>); null for none.</param>
    /// <param name="cancellation">Cancels the reads.</param>
    /// <exception cref="RestoreException">The owners cannot be read at the moment.</exception>
    public async Task<bool[]> RunAsync(TokenState[] expected, string? run, CancellationToken cancellation)
    {
        if (expected.Length == 0) return [];
        var confirmed = new List<bool>(expected.Length);
        var budget = ExportedRange.LimitBytes + (BytesReadPerByte * expected.Sum(key => (long)key.KeyBytes));
        try
        {
            await scheduler.PauseAsync(WorkClass.Backup, cancellation).ConfigureAwait(false);
            // A part of a leaf cannot be compared by its hash.
            var leafMask = ulong.MaxValue >> source.Shape.LeafBits;
            var range = new TokenRange(new Token(expected[0].Token & ~leafMask), new Token(expected[^1].Token | leafMask));
            while (confirmed.Count < expected.Length && budget > 0)
            {
                var remaining = expected[confirmed.Count..];
                var partition = source.Ring.RangeOf(source.Ring.PartitionOf(new Token(remaining[0].Token)));
                if (range.First < partition.First) range = range with { First = partition.First };
                var (last, bytes) = await ConfirmNextAsync(range, remaining, run, confirmed, cancellation).ConfigureAwait(false);
                range = range with { First = new Token(unchecked(last.Value + 1)) };
                budget -= bytes;
            }
        }
        catch (ExportException e)
        {
            throw RestoreException.Unavailable($"The keys that are already restored cannot be checked. {e.Message}");
        }

        return [.. confirmed, .. new bool[expected.Length - confirmed.Count]];
    }

    /// <summary>A row that is unreadable, or that a transaction may be changing, does not match.</summary>
    private static bool Matches(ReplicaRow row, TokenState expected)
    {
        try
        {
            return !RecordOutline.Of(row.Record.Span).HasTransactionState
                && RestoredValue.DigestOf(RowKey.KeyOf(row.RowKey).Span, RecordCodec.Decode(row.Record)) == expected.Digest;
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    /// <summary>Decides the keys at the start of a range, and returns the end of that part and the bytes that it has read.</summary>
    private async Task<(Token Last, long Bytes)> ConfirmNextAsync(
        TokenRange range, TokenState[] expected, string? run, List<bool> confirmed, CancellationToken cancellation)
    {
        using var buffers = new ExportBuffers();
        var request = new ExportRequest(range, Snapshot: 0, expected) { Tolerance = ExportTolerance.UnreadableMembers };
        var read = new RangeRead(source, request, buffers, ExportedRange.LimitBytes) { Survey = _surveys.Of(run) };
        var copies = await read.RunAsync(cancellation).ConfigureAwait(false);
        using var slice = scheduler.Begin(WorkClass.Backup);
        var owners = read.Ring.WriteOwnerIdsOf(read.Partition).Where(source.IsReachable).ToList();
        if (owners.Except(copies.Select(copy => copy.Source)).Any())
            throw new ExportException($"Not every owner of partition {read.Partition} can be read.");

        // The members that were not read could hold a delete.
        var hasAllWrites = read.Gap.IsEmpty;
        var rows = copies.SelectMany(copy => copy.Rows.Select(row => (copy.Source, Row: row)))
            .ToLookup(held => RowKey.TokenOf(held.Row.RowKey.Span).Value);
        foreach (var (index, key) in expected.TakeWhile(key => key.Token <= read.Range.Last.Value).Index())
        {
            // A stray copy can be a delete that has not reached the owners yet.
            var held = rows[key.Token];
            var isEverywhere = owners.TrueForAll(owner => held.Any(one => one.Source == owner));
            var distinct = held.Select(one => one.Row).Distinct();
            var isHeld = read.Unchanged[index] || (isEverywhere && distinct.All(row => Matches(row, key)));
            confirmed.Add(hasAllWrites && isHeld);
        }

        return (read.Range.Last, copies.Max(copy => (long?)copy.Bytes) ?? 0);
    }
}
