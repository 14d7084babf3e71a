using System.Buffers;
using System.Numerics;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Downloads a token range, one export after another, and stores it as segments. Each instance runs once.</summary>
/// <param name="source">The cluster.</param>
/// <param name="repository">The target.</param>
/// <param name="plan">The backup that is being created.</param>
/// <param name="progress">Counts the downloaded keys.</param>
/// <param name="time">The clock.</param>
internal sealed class RangeDownload(
    IBackupSource source, BackupRepository repository, BackupPlan plan, BackupProgress progress, TimeProvider time)
{
    private const int SegmentBytes = 8 * 1024 * 1024;

    /// <summary>Stay well below the node's limit, because a range that exceeds it aborts a stream.</summary>
    private const int RequestBytes = ExportedRange.LimitBytes * 3 / 4;

    /// <summary>A slow or mostly unchanged range is still stored this often, which bounds the work that an interruption loses.</summary>
    private static readonly TimeSpan SegmentTime = TimeSpan.FromSeconds(10);

    private readonly ArrayBufferWriter<byte> _entries = new();
    private readonly ArrayBufferWriter<byte> _index = new();
    private readonly ArrayBufferWriter<byte> _request = new();

    /// <summary>The parent's digests that have been read but not yet exported.</summary>
    private readonly Queue<EntryDigest> _known = new();

    /// <summary>Requests cover aligned ranges of 2^n tokens, which match Merkle tree nodes.</summary>
    private int _widthBits = 52;

    /// <summary>Downloads an inclusive range.</summary>
    /// <param name="first">The first token.</param>
    /// <param name="last">The last token.</param>
    /// <param name="onStored">Called with each segment once its files are durable, and with the highest revision in it.</param>
    /// <param name="cancellation">Cancels the download.</param>
    public async Task RunAsync(ulong first, ulong last, Func<BackupSegment, ulong, Task> onStored, CancellationToken cancellation)
    {
        var digests = plan.Parent?.ReadDigestsAsync(first, last, cancellation) ?? AsyncEnumerable.Empty<EntryDigest>();
        await using var parent = digests.GetAsyncEnumerator(cancellation);
        var (segment, revision, startedAt) = (Empty(first), 0UL, time.GetTimestamp());
        while (true)
        {
            var range = await ExportAsync(first, await ChooseLastAsync(parent, first, last), cancellation);
            revision = Math.Max(revision, range.HighestRevision);
            segment = segment with
            {
                Last = range.Last,
                Keys = segment.Keys + range.Keys,
                KeyBytes = segment.KeyBytes + range.KeyBytes,
                Digest = unchecked(segment.Digest + range.Digest),
            };
            progress.Add(first, range.Last, range.Keys, range.KeyBytes);
            if (range.Last == last || _entries.WrittenCount >= SegmentBytes || time.GetElapsedTime(startedAt) >= SegmentTime)
            {
                await onStored(await StoreAsync(segment, cancellation), revision);
                if (range.Last == last) return;
                (segment, startedAt) = (Empty(range.Last + 1), time.GetTimestamp());
            }

            var tokensPerRequest = (range.Last - first + 1.0) * RequestBytes / Math.Max(1, range.BytesRead);
            _widthBits = Math.Min(BitOperations.Log2((ulong)Math.Min(tokensPerRequest, 1UL << 62)), _widthBits + 2);
            first = range.Last + 1;
        }

        static BackupSegment Empty(ulong token) => new() { First = token, Last = token, Keys = 0, KeyBytes = 0, Digest = 0 };
    }

    /// <summary>Chooses the end of the next request, and reads the parent's digests up to it.</summary>
    private async Task<ulong> ChooseLastAsync(IAsyncEnumerator<EntryDigest> parent, ulong first, ulong last)
    {
        last = Math.Min(last, first | ((1UL << _widthBits) - 1));
        for (var lastRead = _known.LastOrDefault().Token; lastRead <= last; _known.Enqueue(parent.Current))
        {
            if (_known.Count == ExportedRange.MaximumKnownDigests) return lastRead;
            if (!await parent.MoveNextAsync()) break;
            lastRead = parent.Current.Token;
        }

        return last;
    }

    private async Task<ExportedRange> ExportAsync(ulong first, ulong last, CancellationToken cancellation)
    {
        _request.ResetWrittenCount();
        foreach (var digest in _known.TakeWhile(digest => digest.Token <= last)) digest.WriteTo(_request);
        var response = await source.ExportAsync(plan.Checkpoint, first, last, _request.WrittenMemory, cancellation);
        try
        {
            var range = ExportedRange.Read(response.Span);
            if (range.Last < first || range.Last > last) throw new InvalidDataException("it covers the wrong range");
            Append(response[ExportedRange.Bytes..], first, range);
            return range;
        }
        catch (InvalidDataException e)
        {
            throw new CliException(
                ExitCode.Failed, $"A response from the cluster was corrupted in transit: {e.Message}.",
                "Check the network and any proxy, and run the backup again to resume it.", "BadAnswer");
        }
    }

    /// <summary>Appends the changed entries, and checks that they and the parent's other entries add up to the node's digest.</summary>
    private void Append(ReadOnlyMemory<byte> entries, ulong first, ExportedRange range)
    {
        var (sum, next) = (0UL, (UInt128)first);
        for (var rest = entries; !rest.IsEmpty;)
        {
            var entry = BackupEntry.Read(ref rest);
            if (entry.Token < next || entry.Token > range.Last) throw new InvalidDataException("its tokens are out of order");
            while (_known.TryPeek(out var known) && known.Token <= entry.Token)
                sum = unchecked(sum + (_known.Dequeue().Token == entry.Token ? 0 : known.Digest));
            (sum, next) = (unchecked(sum + entry.Digest), (UInt128)entry.Token + 1);
            new EntryDigest(entry.Token, entry.Digest).WriteTo(_index);
        }

        while (_known.TryPeek(out var known) && known.Token <= range.Last) sum = unchecked(sum + _known.Dequeue().Digest);
        if (sum != range.Digest) throw new InvalidDataException("its entries do not match its checksum");
        _entries.Write(entries.Span);
    }

    private async Task<BackupSegment> StoreAsync(BackupSegment segment, CancellationToken cancellation)
    {
        if (_entries.WrittenCount == 0) return segment;
        var data = await repository.WriteFileAsync(plan.Checkpoint.Id, SegmentFile.EncodeData(_entries.WrittenSpan), cancellation);
        var index = await repository.WriteFileAsync(plan.Checkpoint.Id, SegmentFile.EncodeIndex(_index.WrittenSpan), cancellation);
        _entries.ResetWrittenCount();
        _index.ResetWrittenCount();
        return segment with { Data = data, Index = index };
    }
}
