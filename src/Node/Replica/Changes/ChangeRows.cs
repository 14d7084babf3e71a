using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Where a row of a journal lies in it.</summary>
/// <param name="Time">When its changes were committed, in Unix milliseconds.</param>
/// <param name="Offset">The size of the journal's earlier rows, including those that have been removed.</param>
internal readonly record struct JournalMark(long Time, long Offset);

/// <summary>A journal has every change of a prefix after a position.</summary>
/// <param name="Journal">The journal's ID.</param>
/// <param name="Prefix">The prefix.</param>
/// <param name="CompleteAfter">The position.</param>
/// <param name="CompleteAfterTime">The time of that position, in Unix milliseconds. It is known only for feeds.</param>
internal readonly record struct Coverage(long Journal, ReadOnlyMemory<byte> Prefix, long CompleteAfter, long CompleteAfterTime)
{
    public const long UnknownTime = long.MaxValue;
}

/// <summary>A change in a journal's row, whose memory its key shares.</summary>
internal readonly record struct LoggedChange(long Position, ReadOnlyMemory<byte> Key, ulong Hash, long Time);

/// <summary>The state of one member's log.</summary>
/// <param name="Start">The start of the node that last wrote the log.</param>
/// <param name="Stores">A hash of the IDs of the stores that held the log then.</param>
/// <param name="KeepUntil">For the log of a former member, when to delete it, in Unix milliseconds; otherwise 0.</param>
internal readonly record struct LogState(ulong Start, ulong Stores, long KeepUntil);

/// <summary>Encodes the rows of the change log; see FORMAT.md.</summary>
/// <remarks>
/// The rows lie between the records and the hints. The rows of one <em>origin</em>, the member that logged them, are its state,
/// its journals and then its coverage.
/// </remarks>
internal static class ChangeRows
{
    public const long StateJournal = 0;
    public const long CoverageJournal = long.MaxValue;

    /// <summary>Differs from the versions of hints.</summary>
    private const byte Version = 3;

    /// <summary>The version of a coverage that has a time.</summary>
    private const byte TimedVersion = 4;

    private const int MarkBytes = 1 + (2 * sizeof(long));
    private const int ChangeHeaderBytes = sizeof(uint) + sizeof(ulong) + sizeof(ushort);

    /// <summary>Precedes all rows of the log.</summary>
    public static byte[] Start { get; } = [.. RowKey.End, .. new byte[sizeof(ulong)]];

    /// <summary>Follows all rows of the log, and precedes all hints.</summary>
    public static byte[] End { get; } = [.. Start[..^1], 1];

    private static int KeyBytes => Start.Length + (3 * sizeof(long));

    public static bool Contains(ReadOnlySpan<byte> row) => row.Length == KeyBytes && row.StartsWith(Start);

    /// <summary>True if [from, until) may contain rows of the log. An empty bound means none.</summary>
    public static bool Overlap(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) =>
        from.SequenceCompareTo(End) < 0 && (until.IsEmpty || until.SequenceCompareTo(Start) > 0);

    public static byte[] KeyOf(ReplicaId origin, long journal, long position)
    {
        var row = new byte[KeyBytes];
        Start.CopyTo(row, 0);
        BinaryPrimitives.WriteUInt64BigEndian(row.AsSpan(Start.Length), origin.Value);
        BinaryPrimitives.WriteInt64BigEndian(row.AsSpan(Start.Length + sizeof(long)), journal);
        BinaryPrimitives.WriteInt64BigEndian(row.AsSpan(Start.Length + (2 * sizeof(long))), position);
        return row;
    }

    /// <summary>Follows all rows of a journal.</summary>
    public static byte[] EndOf(ReplicaId origin, long journal) => RowKey.After(KeyOf(origin, journal, long.MaxValue));

    public static (ReplicaId Origin, long Journal, long Position) ReadKey(ReadOnlySpan<byte> row) => (
        new ReplicaId(BinaryPrimitives.ReadUInt64BigEndian(row[Start.Length..])),
        BinaryPrimitives.ReadInt64BigEndian(row[(Start.Length + sizeof(long))..]),
        BinaryPrimitives.ReadInt64BigEndian(row[(Start.Length + (2 * sizeof(long)))..]));

    public static byte[] StateKeyOf(ReplicaId origin) => KeyOf(origin, StateJournal, 0);

    public static byte[] ValueOf(LogState state) => Numbers((long)state.Start, (long)state.Stores, state.KeepUntil);

    public static LogState ReadState(ReadOnlySpan<byte> value) => new((ulong)Number(value, 0), (ulong)Number(value, 1), Number(value, 2));

    public static byte[] CoverageKeyOf(ReplicaId origin, long journal, ReadOnlySpan<byte> prefix) =>
        KeyOf(origin, CoverageJournal, (long)(XxHash3.HashToUInt64(prefix) + (ulong)journal) & long.MaxValue);

    public static byte[] ValueOf(Coverage coverage)
    {
        var numbers = Numbers(coverage.Journal, coverage.CompleteAfter, coverage.CompleteAfterTime);
        return [TimedVersion, .. numbers.AsSpan(1), .. coverage.Prefix.Span];
    }

    public static Coverage ReadCoverage(ReadOnlySpan<byte> value)
    {
        var (journal, position) = (Number(value, 0), Number(value, 1));
        return value[0] == TimedVersion
            ? new Coverage(journal, value[(MarkBytes + sizeof(long))..].ToArray(), position, Number(value, 2))
            : new Coverage(journal, value[MarkBytes..].ToArray(), position, Coverage.UnknownTime);
    }

    /// <summary>Begins the value of a journal's row.</summary>
    public static void WriteMark(IBufferWriter<byte> value, JournalMark mark)
    {
        WriteNumbers(value.GetSpan(MarkBytes), [mark.Time, mark.Offset]);
        value.Advance(MarkBytes);
    }

    public static JournalMark ReadMark(ReadOnlySpan<byte> value) => new(Number(value, 0), Number(value, 1));

    /// <summary>Adds a change to a journal's row, whose key has the position of its last change.</summary>
    public static void WriteChange(IBufferWriter<byte> value, long position, ReadOnlySpan<byte> key, ulong hash)
    {
        var change = value.GetSpan(ChangeHeaderBytes + key.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(change, (uint)position);
        BinaryPrimitives.WriteUInt64LittleEndian(change[sizeof(uint)..], hash);
        BinaryPrimitives.WriteUInt16LittleEndian(change[(ChangeHeaderBytes - sizeof(ushort))..], checked((ushort)key.Length));
        key.CopyTo(change[ChangeHeaderBytes..]);
        value.Advance(ChangeHeaderBytes + key.Length);
    }

    /// <summary>Decodes a journal's row.</summary>
    public static IEnumerable<LoggedChange> ReadChanges(long lastPosition, ReadOnlyMemory<byte> value)
    {
        var time = ReadMark(value.Span).Time;
        for (var rest = value[MarkBytes..]; !rest.IsEmpty;)
        {
            var before = (uint)lastPosition - BinaryPrimitives.ReadUInt32LittleEndian(rest.Span);
            var hash = BinaryPrimitives.ReadUInt64LittleEndian(rest.Span[sizeof(uint)..]);
            var length = BinaryPrimitives.ReadUInt16LittleEndian(rest.Span[(ChangeHeaderBytes - sizeof(ushort))..]);
            yield return new LoggedChange(lastPosition - before, rest.Slice(ChangeHeaderBytes, length), hash, time);
            rest = rest[(ChangeHeaderBytes + length)..];
        }
    }

    /// <summary>The size that a row counts toward the limit of its journal.</summary>
    public static int BytesOf(ReadOnlySpan<byte> value) => KeyBytes + value.Length;

    private static byte[] Numbers(params ReadOnlySpan<long> numbers)
    {
        var value = new byte[1 + (numbers.Length * sizeof(long))];
        WriteNumbers(value, numbers);
        return value;
    }

    private static void WriteNumbers(Span<byte> value, ReadOnlySpan<long> numbers)
    {
        value[0] = Version;
        for (var i = 0; i < numbers.Length; i++) BinaryPrimitives.WriteInt64LittleEndian(value[(1 + (i * sizeof(long)))..], numbers[i]);
    }

    private static long Number(ReadOnlySpan<byte> value, int index) =>
        value.Length > (index + 1) * sizeof(long) && value[0] is Version or TimedVersion
            ? BinaryPrimitives.ReadInt64LittleEndian(value[(1 + (index * sizeof(long)))..])
            : throw new InvalidDataException("A row of the change log has an unknown format.");
}
