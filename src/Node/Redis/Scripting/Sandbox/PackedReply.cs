using System.Buffers;
using System.Buffers.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>An array of strings that a command has returned, kept in RESP, so that a script can return it without another copy.</summary>
/// <remarks>RESP2 and RESP3 encode such an array in the same way.</remarks>
internal sealed class PackedReply : LazyTable
{
    /// <summary>Finding an item skips at most this many others.</summary>
    private const int ItemsPerChunk = 16;

    /// <summary>This object, its array and its entry in <see cref="ScriptRun.LazyTables"/>.</summary>
    private const int OverheadBytes = 112;
    private const int ChunkOverheadBytes = 32;

    /// <summary>Covers the header and the line break of a string.</summary>
    private const int FramingBytes = 32;

    /// <summary>How often the average item may be converted before the whole table is.</summary>
    private const int ConversionsPerItem = 4;

    /// <summary>The first one begins with the array's header.</summary>
    private readonly byte[][] _chunks;
    private int _conversions;

    public PackedReply(ReadOnlySpan<RespValue> items, ScriptBudget budget)
    {
        Count = items.Length;
        _chunks = new byte[((Count - 1) / ItemsPerChunk) + 1][];
        var output = new ArrayBufferWriter<byte>();
        RespWriter.WriteArrayHeader(output, Count);
        for (var position = 0; position < Count; position++)
        {
            budget.ReserveForReply(items[position].Bytes.Length + FramingBytes);
            RespWriter.Write(output, items[position], protocol: 2);
            if (position < Count - 1 && (position + 1) % ItemsPerChunk != 0) continue;
            _chunks[position / ItemsPerChunk] = output.WrittenSpan.ToArray();
            output.ResetWrittenCount();
        }
    }

    public override int Count { get; }

    public override long HeldBytes => OverheadBytes + _chunks.Sum(chunk => (long)ChunkOverheadBytes + chunk.Length);

    protected override bool IsReadRepeatedly => _conversions > ConversionsPerItem * Count;

    public static bool CanHold(ReadOnlySpan<RespValue> items)
    {
        foreach (var item in items)
        {
            if (item.Kind != RespKind.Bulk) return false;
        }

        return !items.IsEmpty;
    }

    public RespValue ToReply() =>
        _chunks.Length == 1 ? ReplyOf(chunk: 0) : RespValue.Sequence([.. Enumerable.Range(0, _chunks.Length).Select(ReplyOf)]);

    protected override string Convert(int position, ScriptBudget budget)
    {
        _conversions++;
        var rest = ItemsOf(position / ItemsPerChunk);
        for (var skipped = 0; skipped < position % ItemsPerChunk; skipped++) ReadString(ref rest);
        return LuaValues.FromBytes(ReadString(ref rest), budget);
    }

    private static int ReadHeader(scoped ref ReadOnlySpan<byte> rest)
    {
        var isValid = Utf8Parser.TryParse(rest[1..], out int length, out var digits);
        Invariant.Assert(isValid);
        rest = rest[(1 + digits + RespWriter.LineBreak.Length)..];
        return length;
    }

    private static ReadOnlySpan<byte> ReadString(scoped ref ReadOnlySpan<byte> rest)
    {
        var length = ReadHeader(ref rest);
        var bytes = rest[..length];
        rest = rest[(length + RespWriter.LineBreak.Length)..];
        return bytes;
    }

    private ReadOnlySpan<byte> ItemsOf(int chunk)
    {
        ReadOnlySpan<byte> rest = _chunks[chunk];
        if (chunk == 0) ReadHeader(ref rest);
        return rest;
    }

    private RespValue ReplyOf(int chunk)
    {
        var payloadBytes = 0L;
        var rest = ItemsOf(chunk);
        while (!rest.IsEmpty) payloadBytes += ReadString(ref rest).Length;
        return RespValue.Encoded(_chunks[chunk], payloadBytes);
    }
}
