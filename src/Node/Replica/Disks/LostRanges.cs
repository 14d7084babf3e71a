using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>A range of rows that a store has lost, or may have lost.</summary>
/// <param name="From">The first row key.</param>
/// <param name="Until">The end, exclusive; empty for no bound.</param>
/// <param name="What">What happened, as a human-readable clause.</param>
/// <param name="IsDamaged">
/// True until the remaining corrupt rows have been dropped. Until then, the storage engine itself rejects every operation that needs them.
/// </param>
internal sealed record LostRange(ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until, string What, bool IsDamaged)
{
    /// <summary>
    /// The node's ring epoch when the loss was recorded; 0 until then. For strong keys, the node has forgotten the promises that it made
    /// under that ring and older ones.
    /// </summary>
    public long RingEpoch { get; init; }

    /// <summary>True once the rows have been fetched. Strong keys still count as lost until the other replicas have settled them.</summary>
    public bool IsFetched { get; init; }

    /// <summary>The range of all rows of a store.</summary>
    public static LostRange All(string what) => new(ReadOnlyMemory<byte>.Empty, ReadOnlyMemory<byte>.Empty, what, IsDamaged: false);

    /// <summary>True if the range contains a row.</summary>
    public bool Covers(ReadOnlySpan<byte> rowKey) =>
        rowKey.SequenceCompareTo(From.Span) >= 0 && (Until.IsEmpty || rowKey.SequenceCompareTo(Until.Span) < 0);

    /// <summary>True if the range overlaps [from, until).</summary>
    public bool Overlaps(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) =>
        (Until.IsEmpty || from.SequenceCompareTo(Until.Span) < 0) && (until.IsEmpty || From.Span.SequenceCompareTo(until) < 0);

    /// <summary>The parts of the range that lie outside of [from, until).</summary>
    public IEnumerable<LostRange> Without(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until)
    {
        if (!Overlaps(from.Span, until.Span)) return [this];
        var rest = new List<LostRange>();
        if (From.Span.SequenceCompareTo(from.Span) < 0) rest.Add(this with { Until = from });
        if (!until.IsEmpty && (Until.IsEmpty || until.Span.SequenceCompareTo(Until.Span) < 0)) rest.Add(this with { From = until });
        return rest;
    }

    /// <summary>The intersection with [from, until).</summary>
    public LostRange Within(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until)
    {
        Invariant.Assert(Overlaps(from.Span, until.Span));
        return this with
        {
            From = From.Span.SequenceCompareTo(from.Span) > 0 ? From : from,
            Until = Until.IsEmpty || (!until.IsEmpty && until.Span.SequenceCompareTo(Until.Span) < 0) ? until : Until,
        };
    }

    /// <summary>True if another range contains all of this one.</summary>
    public bool IsWithin(LostRange other) =>
        other.Covers(From.Span) && (other.Until.IsEmpty || (!Until.IsEmpty && Until.Span.SequenceCompareTo(other.Until.Span) <= 0));
}

/// <summary>
/// One store's lost ranges. They must not be read until their rows have been fetched from all other replicas. The list is kept in the
/// store's directory, so it survives a restart.
/// </summary>
/// <remarks>
/// The file <c>lost</c> is a <see cref="CheckedFile"/>. A range is added before anything makes its rows look absent, and removed after the
/// rows have been restored. If the file itself is corrupt, all rows count as lost. Thread-safe; reads take no lock.
/// </remarks>
internal sealed class LostRanges
{
    public const string FileName = "lost";

    private readonly Lock _gate = new();
    private readonly IFileSystem _files;
    private readonly string _path;
    private ImmutableArray<LostRange> _ranges;
    private int _version;

    /// <summary>Reads the lost ranges of the store in a directory.</summary>
    public LostRanges(IFileSystem files, string directory)
    {
        _files = files;
        _path = Path.Combine(directory, FileName);
        _ranges = Read();
    }

    /// <summary>True if no row is known to be lost.</summary>
    public bool IsEmpty => All.IsEmpty;

    public ImmutableArray<LostRange> All => _ranges;

    /// <summary>Increases after every change.</summary>
    public int Version => Volatile.Read(ref _version);

    /// <summary>True if a row may be lost. Fetched ranges count only for strong keys.</summary>
    public bool Covers(ReadOnlySpan<byte> rowKey, bool isStrong)
    {
        foreach (var range in _ranges)
        {
            if ((isStrong || !range.IsFetched) && range.Covers(rowKey)) return true;
        }

        return false;
    }

    /// <summary>True if a row of [from, until) may be lost. Fetched ranges count only for strong keys.</summary>
    public bool Overlaps(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until, bool isStrong)
    {
        foreach (var range in _ranges)
        {
            if ((isStrong || !range.IsFetched) && range.Overlaps(from, until)) return true;
        }

        return false;
    }

    /// <summary>Adds a range. Durable on return.</summary>
    public void Add(LostRange range)
    {
        lock (_gate) Write(_ranges.RemoveAll(known => known.IsWithin(range) && !known.IsDamaged).Add(range));
    }

    /// <summary>Records that a range's corrupt rows were dropped, so that the range can be fetched. Durable on return.</summary>
    public void NoteDropped(LostRange range)
    {
        lock (_gate) Write([.. _ranges.Select(known => known == range ? known with { IsDamaged = false } : known)]);
    }

    /// <summary>Sets the ring epoch of the ranges that have none. Durable on return.</summary>
    public void NoteRing(long epoch)
    {
        lock (_gate)
        {
            if (_ranges.Any(range => range.RingEpoch == 0))
                Write([.. _ranges.Select(range => range.RingEpoch == 0 ? range with { RingEpoch = epoch } : range)]);
        }
    }

    /// <summary>Records that the rows in [from, until) were fetched. Durable on return.</summary>
    public void NoteFetched(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until)
    {
        lock (_gate)
        {
            Write([.. _ranges.SelectMany(range => range.IsDamaged || !range.Overlaps(from.Span, until.Span)
                ? [range]
                : range.Without(from, until).Append(range.Within(from, until) with { IsFetched = true }))]);
        }
    }

    /// <summary>
    /// Removes [from, until) after its rows have been restored. Ranges whose corrupt rows have not been dropped yet are kept. Durable on
    /// return.
    /// </summary>
    public void Remove(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until)
    {
        lock (_gate) Write([.. _ranges.SelectMany(range => range.IsDamaged ? [range] : range.Without(from, until))]);
    }

    private ImmutableArray<LostRange> Read()
    {
        try
        {
            if (CheckedFile.Read(_files, _path) is not { } bytes) return [];
            return
            [
                .. Wire.LostRanges.Parser.ParseFrom(bytes).Ranges.Select(range =>
                    new LostRange(range.From.ToByteArray(), range.Until.ToByteArray(), range.What, range.IsDamaged)
                    {
                        RingEpoch = (long)range.RingEpoch,
                        IsFetched = range.IsFetched,
                    }),
            ];
        }
        catch (Exception corruption) when (corruption is InvalidDataException or InvalidProtocolBufferException)
        {
            return [LostRange.All($"its list of lost ranges is corrupt: {corruption.Message}")];
        }
    }

    private void Write(ImmutableArray<LostRange> ranges)
    {
        var wire = new Wire.LostRanges
        {
            Ranges =
            {
                ranges.Select(range => new Wire.LostRange
                {
                    From = ByteString.CopyFrom(range.From.Span),
                    Until = ByteString.CopyFrom(range.Until.Span),
                    What = range.What,
                    IsDamaged = range.IsDamaged,
                    RingEpoch = (ulong)range.RingEpoch,
                    IsFetched = range.IsFetched,
                }),
            },
        };
        if (ranges.IsEmpty)
        {
            _files.Delete(_path);
            _files.SyncDirectory(Path.GetDirectoryName(_path)!);
        }
        else
        {
            CheckedFile.Write(_files, _path, wire.ToByteArray());
        }

        _ranges = ranges;
        Interlocked.Increment(ref _version);
    }
}
