using System.Buffers;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Encodes the response to an export: an <see cref="ExportedRange"/> and the entries that the caller lacks. Pure.</summary>
internal static class ExportEncoder
{
    /// <summary>Omits keys without a value, and adds a removal for each known token that no longer has any.</summary>
    /// <param name="header">The range, to which the rows' totals are added.</param>
    /// <param name="rows">The merged rows.</param>
    /// <param name="known">The caller's digests. Those past the end of the range are ignored.</param>
    /// <param name="buffers">Holds the result.</param>
    /// <exception cref="InvalidDataException">A record is corrupt.</exception>
    public static ReadOnlyMemory<byte> Encode(
        ExportedRange header, List<ReplicaRow> rows, ReadOnlySpan<EntryDigest> known, ExportBuffers buffers)
    {
        var output = new Output(buffers.Take(ExportedRange.Bytes + (known.Length * BackupEntry.HeaderBytes)
            + rows.Sum(row => BackupEntry.HeaderBytes + row.RowKey.Length + row.Record.Length)));
        output.Advance(ExportedRange.Bytes);
        var live = new List<BackupRow>();
        for (var next = 0; next < rows.Count || (known.Length > 0 && known[0].Token <= header.Last);)
        {
            var token = Math.Min(next < rows.Count ? TokenOf(rows[next]) : ulong.MaxValue, known.IsEmpty ? ulong.MaxValue : known[0].Token);
            live.Clear();
            for (; next < rows.Count && TokenOf(rows[next]) == token; next++)
            {
                var row = new BackupRow(RowKey.KeyOf(rows[next].RowKey), rows[next].Record);
                var outline = RecordOutline.Of(row.Record.Span);
                if (outline.Siblings == 0) throw new InvalidDataException($"The record with the token {token:x16} is malformed.");
                if (outline.IsRegister && RegisterCodec.Decode(row.Record).Register.Revision is var revision)
                    header = header with { HighestRevision = Math.Max(header.HighestRevision, revision) };
                // A deleted key can still hold a hidden value: the late copy of a retried write.
                if (outline.Values == 0 || (outline.Siblings > 1 && RecordCodec.Decode(row.Record).IsGone(expiredBy: null))) continue;
                live.Add(row);
                var keys = CollectionKeys.Contains(row.Key.Span) ? 0 : 1;
                header = header with { Keys = header.Keys + keys, KeyBytes = header.KeyBytes + row.Key.Length + row.Record.Length };
            }

            var knownDigest = 0UL;
            if (!known.IsEmpty && known[0].Token == token)
            {
                knownDigest = known[0].Digest;
                known = known[1..];
            }

            var digest = BackupEntry.Write(output, token, CollectionsMarshal.AsSpan(live), unlessDigest: knownDigest);
            header = header with { Digest = unchecked(header.Digest + digest) };
        }

        header.WriteTo(output.Written.Span);
        return output.Written;
    }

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
