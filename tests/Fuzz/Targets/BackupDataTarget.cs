extern alias cli;

using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;
using AkkaKv.Node;
using AkkaKv.Protocol;
using BackupKey = cli::AkkaKv.Cli.BackupKey;
using SegmentFile = cli::AkkaKv.Cli.SegmentFile;
using TokenState = cli::AkkaKv.Node.TokenState;

namespace AkkaKv.Fuzz;

/// <summary>
/// A backup's data, index and state files. The first byte of the input selects the form of the rest: a whole file, or uncompressed content,
/// which the target repairs and compresses.
/// </summary>
internal sealed class BackupDataTarget : FuzzTarget
{
    private const string Purpose = "data/000001-20260101T030405Z";

    private static readonly BackupKey Key = BackupKey.Parse(new string('7', 64))!;

    private enum Form : byte
    {
        DataFile,
        IndexFile,
        Entries,
        Digests,
        States,
        Trailer,
        EncryptedFile,
    }

    /// <summary>The reader reserves the uncompressed size that the file's header declares.</summary>
    public override long FixedAllocationBytes => base.FixedAllocationBytes + (2L * SegmentFile.MaximumBytes);

    public override IEnumerable<byte[]> Seeds()
    {
        var (entries, digests) = (new ArrayBufferWriter<byte>(), new List<byte>());
        var rows = RecordTarget.GoldenRecords.Take(3).Select((record, index) => new BackupRow(new[] { (byte)index }, record));
        foreach (var row in rows.OrderBy(row => Token.Of(row.Key.Span).Value)) Add(Token.Of(row.Key.Span).Value, [row]);
        Add(ulong.MaxValue, []);
        var trailer = new ArrayBufferWriter<byte>();
        TokenState.WriteTrailer(trailer, [new TokenState(Token: 1, Digest: 2, Hash: 3, Keys: 1, KeyBytes: 9), new TokenState(5, Digest: 0)]);
        return
        [
            [(byte)Form.DataFile, .. SegmentFile.EncodeData(entries.WrittenSpan).Span],
            [(byte)Form.IndexFile, .. SegmentFile.EncodeIndex([.. digests]).Span],
            [(byte)Form.Entries, .. entries.WrittenSpan],
            [(byte)Form.Digests, .. digests],
            [(byte)Form.States, .. trailer.WrittenSpan[..^sizeof(int)]],
            [(byte)Form.Trailer, .. entries.WrittenSpan, .. trailer.WrittenSpan],
        ];

        void Add(ulong token, BackupRow[] content) =>
            digests.AddRange([.. BitConverter.GetBytes(token), .. BitConverter.GetBytes(BackupEntry.Write(entries, token, content))]);
    }

    public override bool Run(byte[] input)
    {
        if (input.Length == 0) return false;
        var rest = input[1..];
        return (Form)(input[0] % Enum.GetValues<Form>().Length) switch
        {
            Form.DataFile => ReadData(rest),
            Form.IndexFile => ReadIndex(rest),
            Form.Entries => ReadData(SegmentFile.EncodeData(Repaired(rest))),
            Form.Digests => ReadIndex(SegmentFile.EncodeIndex(rest)),
            Form.States => ReadStates(() => SegmentFile.ReadStates(SegmentFile.EncodeStates(rest))),
            Form.Trailer => ReadStates(() => ReadTrailer(rest)),
            _ => RejectForgery(rest),
        };
    }

    private static bool ReadData(ReadOnlyMemory<byte> file)
    {
        if (!TryParse(() => SegmentFile.ReadData(file), out var entries)) return false;
        Assert.NotEmpty(entries);
        foreach (var entry in entries)
        {
            var copy = new ArrayBufferWriter<byte>();
            BackupEntry.Write(copy, entry.Token, [.. entry.Rows.Select(row => new BackupRow(row.Key, row.Record))]);
            AssertSameBytes(entry.Encoded.Span, copy.WrittenSpan);
        }

        return true;
    }

    private static bool ReadIndex(ReadOnlyMemory<byte> file)
    {
        if (!TryParse(() => SegmentFile.ReadIndex(file), out var digests)) return false;
        Assert.NotEmpty(digests);
        Assert.All(digests.Zip(digests.Skip(1)), pair => Assert.True(pair.First.Token < pair.Second.Token));
        return true;
    }

    private static bool ReadStates(Func<TokenState[]> read)
    {
        if (!TryParse(read, out var states)) return false;
        Assert.All(states.Zip(states.Skip(1)), pair => Assert.True(pair.First.Token < pair.Second.Token));
        return true;
    }

    private static TokenState[] ReadTrailer(ReadOnlyMemory<byte> response) => TokenState.ReadTrailer(ref response);

    private static bool RejectForgery(byte[] file)
    {
        Assert.Throws<InvalidDataException>(() => Key.Decrypt(file, Purpose));
        return false;
    }

    /// <summary>Sets each entry's checksum, and its token to that of its first key.</summary>
    private static byte[] Repaired(byte[] entries)
    {
        const int RowHeaderBytes = 6;
        for (var rest = entries.AsSpan(); rest.Length >= BackupEntry.HeaderBytes;)
        {
            var length = BinaryPrimitives.ReadUInt32LittleEndian(rest[16..]);
            if (length > rest.Length - BackupEntry.HeaderBytes) break;
            var body = rest.Slice(BackupEntry.HeaderBytes, (int)length);
            BinaryPrimitives.WriteUInt64LittleEndian(rest[8..], body.IsEmpty ? 0 : XxHash3.HashToUInt64(body));
            if (body.Length > RowHeaderBytes && BinaryPrimitives.ReadUInt16LittleEndian(body) is var keyBytes
                && keyBytes <= body.Length - RowHeaderBytes)
            {
                BinaryPrimitives.WriteUInt64LittleEndian(rest, Token.Of(body.Slice(RowHeaderBytes, keyBytes)).Value);
            }

            rest = rest[(BackupEntry.HeaderBytes + body.Length)..];
        }

        return entries;
    }
}
