using System.Buffers;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Encodes the response to an export: an <see cref="ExportedRange"/> and what the caller lacks. Each instance runs once.</summary>
/// <param name="header">The range, to which the rows' totals are added.</param>
/// <param name="rows">The merged rows.</param>
/// <param name="hashes">The hash of each row (<see cref="SnapshotRows.LastingHashOf"/>); null if the caller wants no states.</param>
internal sealed class ExportEncoder(ExportedRange header, List<ReplicaRow> rows, List<ulong>? hashes)
{
    private readonly List<BackupRow> _live = [];
    private ExportedRange _header = header;
    private int _next;

    /// <summary>Omits keys without a value, and adds a removal for each known token that no longer has any.</summary>
    /// <param name="known">The caller's states. Those past the end of the range are ignored.</param>
    /// <param name="unchanged">For each of them, true if it still holds although the rows do not include its token.</param>
    /// <param name="buffers">Holds the result.</param>
    /// <exception cref="InvalidDataException">A record is corrupt.</exception>
    public ReadOnlyMemory<byte> Encode(TokenState[] known, bool[] unchanged, ExportBuffers buffers)
    {
        var tokens = rows.Count + unchanged.Count(isUnchanged => !isUnchanged);
        var output = new Output(buffers.Take(ExportedRange.Bytes + sizeof(int) + (tokens * (BackupEntry.HeaderBytes + TokenState.Bytes))
            + rows.Sum(row => row.RowKey.Length + row.Record.Length)));
        output.Advance(ExportedRange.Bytes);
        var changed = new List<TokenState>();
        for (var at = 0; _next < rows.Count || (at < known.Length && known[at].Token <= _header.Last);)
        {
            var isKnown = at < known.Length && (_next == rows.Count || known[at].Token <= TokenOf(rows[_next]));
            var before = isKnown ? known[at++] : new TokenState(TokenOf(rows[_next]), Digest: 0);
            var now = isKnown && unchanged[at - 1] && !HasRow(before.Token) ? before : WriteEntry(output, before);
            if (now != before) changed.Add(now);
            _header = _header.With(now);
        }

        if (hashes is not null) TokenState.WriteTrailer(output, changed);
        _header.WriteTo(output.Written.Span);
        return output.Written;
    }

    /// <summary>Consumes a token's rows, writes its entry unless the caller has it, and returns its new state.</summary>
    private TokenState WriteEntry(Output output, TokenState before)
    {
        var (state, isLasting) = (new TokenState(before.Token, Digest: 0), true);
        _live.Clear();
        for (; HasRow(before.Token); _next++)
        {
            var hash = hashes?[_next] ?? 0;
            (state, isLasting) = (state with { Hash = state.Hash ^ hash }, isLasting && hash != 0);
            if (CopyMerge.IsHidden(rows[_next])) continue;
            var row = new BackupRow(RowKey.KeyOf(rows[_next].RowKey), rows[_next].Record);
            var outline = RecordOutline.Of(row.Record.Span);
            if (outline.Siblings == 0) throw new InvalidDataException($"The record with the token {before.Token:x16} is malformed.");
            if (outline.IsRegister && RegisterCodec.Decode(row.Record).Register.Revision is var revision)
                _header = _header with { HighestRevision = Math.Max(_header.HighestRevision, revision) };
            // A deleted key can still hold a hidden value: the late copy of a retried write.
            if (outline.Values == 0 || (outline.Siblings > 1 && RecordCodec.Decode(row.Record).IsGone(expiredBy: null))) continue;
            _live.Add(row);
            var keys = CollectionKeys.Contains(row.Key.Span) ? 0u : 1u;
            state = state with { Keys = state.Keys + keys, KeyBytes = state.KeyBytes + (uint)(row.Key.Length + row.Record.Length) };
        }

        var digest = BackupEntry.Write(output, before.Token, CollectionsMarshal.AsSpan(_live), unlessDigest: before.Digest);
        return state with { Digest = digest, Hash = isLasting ? state.Hash : 0 };
    }

    private bool HasRow(ulong token) => _next < rows.Count && TokenOf(rows[_next]) == token;

    private static ulong TokenOf(ReplicaRow row) => RowKey.TokenOf(row.RowKey.Span).Value;

    /// <summary>Writes into memory that is known to be large enough.</summary>
    private sealed class Output(Memory<byte> memory) : IBufferWriter<byte>
    {
        private int _length;

        public Memory<byte> Written => memory[.._length];

        public void Advance(int count) => _length += count;

        public Memory<byte> GetMemory(int sizeHint = 0) => memory[_length..];

        public Span<byte> GetSpan(int sizeHint = 0) => memory.Span[_length..];
    }
}
