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
    /// <summary>The error if the parent cannot be read. A full backup can still succeed.</summary>
    public const string ParentError = "ParentUnreadable";

    private const int SegmentBytes = 8 * 1024 * 1024;

    /// <summary>Stay well below the node's limit, because a range that exceeds it aborts a stream.</summary>
    private const int RequestBytes = ExportedRange.LimitBytes * 3 / 4;

    /// <summary>A slow or mostly unchanged range is still stored this often, which bounds the work that an interruption loses.</summary>
    private static readonly TimeSpan SegmentTime = TimeSpan.FromSeconds(10);

    private readonly SegmentContent _content = new();
    private readonly ArrayBufferWriter<byte> _request = new();

    /// <summary>The parent's states that have been read but not yet exported.</summary>
    private readonly Queue<TokenState> _known = new();

    /// <summary>The ranges ahead that need no export.</summary>
    private readonly Queue<UnchangedRange> _unchanged = new();

    /// <summary>A response ends with its partition, so the states beyond that would be sent in vain.</summary>
    private readonly int _partitionBits = 64 - BitOperations.Log2((uint)plan.Checkpoint.DecodeRing().Partitions.Length);

    /// <summary>Requests cover aligned ranges of 2^n tokens, which match Merkle tree nodes.</summary>
    private int _widthBits = 52;

    /// <summary>What the current segment may lack.</summary>
    private BackupGaps? _gaps;

    /// <summary>Exports the ranges that cannot be read completely. The downloads of one backup share it.</summary>
    public PartialFallback Fallback { get; init; } = new(source, plan.Checkpoint);

    /// <summary>Downloads an inclusive range.</summary>
    /// <param name="first">The first token.</param>
    /// <param name="last">The last token.</param>
    /// <param name="onStored">Called with each segment once its files are durable, and with the highest revision in it.</param>
    /// <param name="cancellation">Cancels the download.</param>
    public async Task RunAsync(ulong first, ulong last, Func<BackupSegment, ulong, Task> onStored, CancellationToken cancellation)
    {
        var states = plan.Parent?.Chain.ReadStatesAsync(first, last, plan.Checkpoint.HashEpoch, cancellation)
            ?? AsyncEnumerable.Empty<TokenState>();
        await using var parent = states.GetAsyncEnumerator(cancellation);
        var (segment, revision, startedAt) = (Empty(first), 0UL, time.GetTimestamp());
        while (true)
        {
            var range = await NextAsync(parent, first, last, cancellation);
            revision = Math.Max(revision, range.HighestRevision);
            segment = segment with
            {
                Last = range.Last,
                Keys = segment.Keys + range.Keys,
                KeyBytes = segment.KeyBytes + range.KeyBytes,
                Digest = unchecked(segment.Digest + range.Digest),
            };
            progress.Add(first, range.Last, range.Keys, range.KeyBytes);
            if (range.Last == last || _content.Bytes >= SegmentBytes || time.GetElapsedTime(startedAt) >= SegmentTime)
            {
                segment = segment with { Gaps = _gaps };
                _gaps = null;
                await onStored(await _content.StoreAsync(repository, plan.Checkpoint.Id, segment, cancellation), revision);
                if (range.Last == last) return;
                (segment, startedAt) = (Empty(range.Last + 1), time.GetTimestamp());
            }

            // The changes between two unchanged ranges are denser than those of a whole request.
            if (_unchanged.Count == 0) AdaptWidth(first, range);
            first = range.Last + 1;
        }

        static BackupSegment Empty(ulong token) => new() { First = token, Last = token, Keys = 0, KeyBytes = 0, Digest = 0 };
    }

    private static void RequireWithin(ExportedRange range, ulong first, ulong last)
    {
        if (range.Last < first || range.Last > last) throw new InvalidDataException("it covers the wrong range");
    }

    private void AdaptWidth(ulong first, ExportedRange range)
    {
        var tokensPerRequest = (range.Last - first + 1.0) * RequestBytes / Math.Max(1, range.BytesRead);
        _widthBits = Math.Min(BitOperations.Log2((ulong)Math.Min(tokensPerRequest, 1UL << 62)), _widthBits + 2);
    }

    /// <summary>Exports or skips a range that begins at a token.</summary>
    private async Task<ExportedRange> NextAsync(
        IAsyncEnumerator<TokenState> parent, ulong first, ulong last, CancellationToken cancellation)
    {
        try
        {
            return await TryNextCompleteAsync(parent, first, last, cancellation)
                ?? await NextPartialAsync(parent, first, last, cancellation);
        }
        catch (InvalidDataException e)
        {
            throw new CliException(
                ExitCode.Failed, $"A response from the cluster was corrupted in transit: {e.Message}.",
                "Check the network and any proxy, and run the backup again to resume it.", "BadAnswer");
        }
    }

    /// <summary>Returns null if the range must be exported without some nodes.</summary>
    private async Task<ExportedRange?> TryNextCompleteAsync(
        IAsyncEnumerator<TokenState> parent, ulong first, ulong last, CancellationToken cancellation)
    {
        if (Fallback.IsActive) return null;
        try
        {
            if (_unchanged.Count == 0)
            {
                last = await ChooseLastAsync(parent, first, last);
                await FindUnchangedAsync(first, last, cancellation);
            }

            if (!_unchanged.TryPeek(out var next)) return await ExportAsync(first, last, cancellation);
            if (first < next.First) return await ExportAsync(first, next.First - 1, cancellation);
            _unchanged.Dequeue();
            ForgetKnownUpTo(next.Totals.Last);
            return next.Totals;
        }
        catch (CliException e) when (PartialFallback.IsIncomplete(e))
        {
            if (!await Fallback.AllowsGapsAsync(cancellation)) throw;
            return null;
        }
    }

    private async Task<ExportedRange> NextPartialAsync(
        IAsyncEnumerator<TokenState> parent, ulong first, ulong last, CancellationToken cancellation)
    {
        _unchanged.Clear();
        last = await ChooseLastAsync(parent, first, last);
        var (response, gaps) = await Fallback.ExportAsync(new TokenSpan(first, last), EncodeStatesUpTo(last), cancellation);
        _gaps = BackupGaps.Union(_gaps, gaps);
        return Append(response, first, last);
    }

    private async Task FindUnchangedAsync(ulong first, ulong last, CancellationToken cancellation)
    {
        var known = _known.TakeWhile(state => state.Token <= last).ToList();
        var nodes = UnchangedRange.NodesFor(known);
        if (nodes == 0) return;
        var response = await source.ExportHashesAsync(plan.Checkpoint, first, last, nodes, cancellation);
        var hashes = ExportedHashes.Read(response.Span);
        RequireWithin(hashes.Header, first, last);
        foreach (var range in UnchangedRange.Find(first, known, hashes)) _unchanged.Enqueue(range);
    }

    private void ForgetKnownUpTo(ulong last)
    {
        while (_known.TryPeek(out var known) && known.Token <= last) _known.Dequeue();
    }

    /// <summary>Chooses the end of the next request, and reads the parent's states up to it.</summary>
    private async Task<ulong> ChooseLastAsync(IAsyncEnumerator<TokenState> parent, ulong first, ulong last)
    {
        last = Math.Min(last, first | ((1UL << Math.Min(_widthBits, _partitionBits)) - 1));
        try
        {
            for (var lastRead = _known.LastOrDefault().Token; lastRead <= last; lastRead = parent.Current.Token)
            {
                // End at the widest boundary before the state that does not fit, because the node reads partial tree nodes completely.
                if (_known.Count > ExportedRange.MaximumKnownStates) return first | ((1UL << BitOperations.Log2(first ^ lastRead)) - 1);
                if (!await parent.MoveNextAsync()) break;
                _known.Enqueue(parent.Current);
            }
        }
        catch (CliException e) when (BackupRepository.IsUnreadable(e))
        {
            throw new CliException(e.ExitCode, e.Message, e.NextStep, ParentError);
        }

        return last;
    }

    private async Task<ExportedRange> ExportAsync(ulong first, ulong last, CancellationToken cancellation)
    {
        var response = await source.ExportChangesAsync(plan.Checkpoint, first, last, EncodeStatesUpTo(last), cancellation);
        return Append(response, first, last);
    }

    private ReadOnlyMemory<byte> EncodeStatesUpTo(ulong last)
    {
        _request.ResetWrittenCount();
        foreach (var state in _known.TakeWhile(state => state.Token <= last)) state.WriteTo(_request);
        return _request.WrittenMemory;
    }

    /// <summary>Appends the changed entries and states, and checks each of the two lists against the node's digest.</summary>
    private ExportedRange Append(ReadOnlyMemory<byte> response, ulong first, ulong last)
    {
        var range = ExportedRange.Read(response.Span);
        RequireWithin(range, first, last);
        var entries = response[ExportedRange.Bytes..];
        var states = TokenState.ReadTrailer(ref entries);
        List<BackupEntry> changed = [];
        while (!entries.IsEmpty) changed.Add(BackupEntry.Read(ref entries));

        CheckSum(changed.Select(entry => new EntryDigest(entry.Token, entry.Digest)), first, range);
        CheckSum(states.Select(state => new EntryDigest(state.Token, state.Digest)), first, range);
        ForgetKnownUpTo(range.Last);
        foreach (var entry in changed) _content.Add(entry);
        _content.Add(states);
        return range;
    }

    /// <summary>Checks that the changes and the parent's other entries add up to the node's digest.</summary>
    private void CheckSum(IEnumerable<EntryDigest> changes, ulong first, ExportedRange range)
    {
        var (sum, next) = (0UL, (UInt128)first);
        using var known = _known.GetEnumerator();
        var hasKnown = known.MoveNext();
        foreach (var (token, digest) in changes)
        {
            if (token < next || token > range.Last) throw new InvalidDataException("its tokens are out of order");
            for (; hasKnown && known.Current.Token <= token; hasKnown = known.MoveNext())
                sum = unchecked(sum + (known.Current.Token == token ? 0 : known.Current.Digest));
            (sum, next) = (unchecked(sum + digest), (UInt128)token + 1);
        }

        for (; hasKnown && known.Current.Token <= range.Last; hasKnown = known.MoveNext()) sum = unchecked(sum + known.Current.Digest);
        if (sum != range.Digest) throw new InvalidDataException("its entries do not match its checksum");
    }
}
