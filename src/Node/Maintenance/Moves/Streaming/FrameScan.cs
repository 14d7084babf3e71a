using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>The source's side of a row stream: a merged scan of the node's stores, divided into frames.</summary>
internal static class FrameScan
{
    /// <summary>A scan is reopened after this many frames, so that a slow stream does not keep obsolete SSTables on disk.</summary>
    private const int FramesPerScan = 256;

    /// <summary>Reads the frames for a request for as long as this node may serve it.</summary>
    /// <exception cref="RefusalException">The check has failed, or the rows cannot be read.</exception>
    public static IEnumerable<ReplicaRows> CheckedFrames(
        IReplicaRows rows, PurgeTable purges, RowStreamRequest request, Func<RowStreamRequest, ReplicaRefusal?> check)
    {
        if (check(request) is { } rejected) throw new RefusalException(rejected);
        using var frames = Frames(rows, purges, request).GetEnumerator();
        while (true)
        {
            try
            {
                if (!frames.MoveNext()) yield break;
            }
            catch (Exception e) when (e is StorageException or IOException or InvalidDataException or ObjectDisposedException)
            {
                throw new RefusalException(new ReplicaRefusal(RefusalReason.Unreadable, e.Message));
            }

            // Check again after reading. If the partition was dropped or lost before the scan opened, the frame may lack rows.
            yield return check(request) is { } refusal ? throw new RefusalException(refusal) : frames.Current;
        }
    }

    /// <summary>Reads the frames for a request on the enumerating thread. Each frame reuses the memory of the previous one.</summary>
    public static IEnumerable<ReplicaRows> Frames(IReplicaRows rows, PurgeTable purges, RowStreamRequest request)
    {
        var partition = TokenRange.Of(request.Partition);
        if (request.PurgeNumber > purges.Of(partition).Number) purges.Adopt(partition, request.PurgeNumber);
        var (from, until) = request.Bounds;
        var found = new FrameBuffer();
        ulong purgeNumber;
        int frames;
        do
        {
            // Read the purge number before the scan takes its snapshot: a newer number could resurrect a deleted key.
            purgeNumber = purges.Of(partition).Number;
            frames = 0;
            if (request.Filter == RowFilter.None || from.Span.SequenceCompareTo(until.Span) >= 0) break;
            var bytes = 0L;
            foreach (var row in Scan(rows, request, from, until))
            {
                if (IsSent(request, row.Key, row.Value))
                    found.Add(row.Key.Span, (request.WantsOnlyBallots ? RegisterCodec.OnlyBallotsOf(row.Value) : row.Value).Span);
                bytes += row.Key.Length + row.Value.Length;
                if (bytes < request.FrameBytes) continue;
                yield return Frame(isEnd: false);
                (from, bytes) = (RowKey.After(row.Key.Span), 0);
                if (++frames == FramesPerScan) break;
            }
        }
        while (frames == FramesPerScan);

        yield return Frame(isEnd: true);

        // The floor is read after the rows, so it covers every strong key that a purge has removed from them.
        ReplicaRows Frame(bool isEnd) => new(found.Take(), isEnd) { PurgeNumber = purgeNumber, Floor = purges.FloorOf(partition) };
    }

    private static IEnumerable<StorageRow> Scan(
        IReplicaRows rows, RowStreamRequest request, ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until)
    {
        if (request.Tokens.IsEmpty) return rows.ScanTransient(from, until);
        if (request.WantsLastChanges)
        {
            return request.Tokens.Where(tokens => IsBefore(from, RowKey.EndOf(tokens.Last)) && IsBefore(RowKey.First(tokens.First), until))
                .SelectMany(rows.ScanLastChanges)
                .Where(row => !IsBefore(row.Key, from) && IsBefore(row.Key, until));
        }

        var ranges = new List<(ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until)>();
        foreach (var tokens in request.Tokens)
        {
            (ReadOnlyMemory<byte> first, ReadOnlyMemory<byte> end) = (RowKey.First(tokens.First), RowKey.EndOf(tokens.Last));
            (first, end) = (IsBefore(first, from) ? from : first, IsBefore(until, end) ? until : end);
            if (IsBefore(first, end)) ranges.Add((first, end));
        }

        return request.NewestRuns is { } runs
            ? rows.ScanNewest(ranges, runs)
            : ranges.SelectMany(range => rows.ScanTransient(range.From, range.Until));

        static bool IsBefore(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right) => left.Span.SequenceCompareTo(right.Span) < 0;
    }

    /// <summary>A record that is too large to send does not block a move. The old owner keeps the partition because of it.</summary>
    private static bool IsSent(RowStreamRequest request, ReadOnlyMemory<byte> rowKey, ReadOnlyMemory<byte> record) =>
        (RowKey.IsRecord(rowKey.Span) || (request.WantsLastChanges && record.IsEmpty))
        && (request.Filter == RowFilter.All || RegisterCodec.IsRegister(record))
        && (request.FenceEpoch is null || record.Length <= LaneInbox.MaximumMergedBytes);
}
