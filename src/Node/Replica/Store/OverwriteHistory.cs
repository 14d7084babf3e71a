using System.Buffers.Binary;
using System.IO.Hashing;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a store remembers of a write that its key's record may no longer show.</summary>
/// <param name="Dot">The write's dot if the store has replaced a record that had it; otherwise the default.</param>
/// <param name="CompleteSince">The store remembers all that it has replaced since this time, in monotonic milliseconds.</param>
/// <param name="PurgedUpTo">No tombstone that the store has purged is later than this Unix time in milliseconds.</param>
internal sealed record WriteHistory(Dot Dot, long CompleteSince, long PurgedUpTo);

/// <summary>Remembers the writes that a store has replaced most recently, so that it recognizes their retries. Not thread-safe.</summary>
/// <remarks>
/// A record keeps no trace of a superseded first attempt, because that would enlarge every record that is overwritten. This memory is
/// short and does not survive a restart. It only lets more retries succeed: without it, <see cref="FirstAttempt"/> decides by time.
/// </remarks>
/// <param name="time">The clock.</param>
internal sealed class OverwriteHistory(TimeProvider time)
{
    /// <summary>Two generations of this size take about 2 MB.</summary>
    private const int GenerationSize = 16_384;

    private Dictionary<ulong, Dot> _newer = [];
    private Dictionary<ulong, Dot> _older = [];
    private long _newerSince = Monotonic.Milliseconds(time);
    private long _olderSince = Monotonic.Milliseconds(time);
    private long _purgedUpTo = time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Notes the versions of a row that is about to be written.</summary>
    public void Add(RoundRow row)
    {
        if (!row.Exists) return;
        var entries = default(PlainRecord.EntryBuffer);
        if (PlainRecord.TryRead(row.Span, entries, out var plain))
        {
            Add(row.Id.Token, plain.WriteId, plain.Dot);
        }
        else if (!row.IsRegister)
        {
            foreach (var sibling in row.Record!.Siblings) Add(row.Id.Token, sibling.WriteId, sibling.Dot);
        }
    }

    public void AddPurged(Record record) => _purgedUpTo = Math.Max(_purgedUpTo, record.LatestTimestamp.UnixMilliseconds);

    public WriteHistory Of(Token token, WriteId id)
    {
        var hash = HashOf(token, id);
        var dot = _newer.TryGetValue(hash, out var newer) ? newer : _older.GetValueOrDefault(hash);
        return new WriteHistory(dot, _olderSince, _purgedUpTo);
    }

    private void Add(Token token, WriteId id, Dot dot)
    {
        if (_newer.Count == GenerationSize)
        {
            (_older, _newer) = (_newer, _older);
            _newer.Clear();
            _olderSince = _newerSince;
            _newerSince = Monotonic.Milliseconds(time);
        }

        _newer[HashOf(token, id)] = dot;
    }

    private static ulong HashOf(Token token, WriteId id)
    {
        Span<byte> bytes = stackalloc byte[32];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, token.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[8..], id.Number);
        id.Source.TryWriteBytes(bytes[16..]);
        return XxHash3.HashToUInt64(bytes);
    }
}
