using System.Buffers;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Fuzz;

/// <summary>
/// A backup's record, on its way into a cluster. The first byte of the input is the key, which is strong if it is <c>s</c>. If the
/// coordinator accepts the record, the owners must be able to store it.
/// </summary>
internal sealed class RestoreTarget : FuzzTarget
{
    private const long Now = 1_600_000_000_000;

    private readonly Ring _ring = new(RuleChange.Marked(RingCodec.Decode(GoldenFiles.Hex("ring-document-v1").Single()) with
    {
        ConflictRules = [new ConflictRule([(byte)'s'], ConflictPolicy.Strong)],
    }));

    public override long FixedAllocationBytes => RecordTarget.PastBytes;

    public override IEnumerable<byte[]> Seeds() =>
        RecordTarget.GoldenRecords.SelectMany(record => (byte[][])[[(byte)'k', .. record], [(byte)'s', .. record]]);

    public override bool Run(byte[] input)
    {
        if (input.Length == 0) return false;
        var entry = new ArrayBufferWriter<byte>();
        BackupEntry.Write(entry, Token.Of(input.AsSpan(0, 1)).Value, [new BackupRow(input.AsMemory(0, 1), input.AsMemory(1))]);
        if (!TryParse(() => RestoreChunk.Parse(entry.WrittenMemory, _ring, prefix: [], Now), out var chunk)) return false;

        foreach (var write in chunk.StrongWrites)
            AssertRoundTrip<IProtocolMessage>(write, ProtocolCodec.Encode, bytes => ProtocolCodec.Decode(MessageKind.Put, bytes));
        foreach (var row in chunk.Partitions.SelectMany(partition => partition.Rows))
        {
            var restored = RestoredRecord.Of(row.Record, stored: null, restoreId: 1)!;
            Assert.Equal(RecordCodec.Decode(row.Record).Versions.Length, RecordCodec.Decode(restored).Siblings.Length);
            Assert.Null(RestoredRecord.Of(row.Record, restored, restoreId: 1));
            var again = RecordCodec.Decode(RestoredRecord.Of(row.Record, restored, restoreId: 2));
            Assert.True(again.Vector.Descends(RecordCodec.Decode(restored).Vector));
        }

        return true;
    }
}
