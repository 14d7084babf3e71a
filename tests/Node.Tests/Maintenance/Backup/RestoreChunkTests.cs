using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.TestRestores;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

public sealed class RestoreChunkTests
{
    [Theory]
    [InlineData(ConflictPolicy.Strong)]
    [InlineData(ConflictPolicy.LastWriteWins)]
    public void Head_that_an_earlier_release_has_loaded_with_its_old_id_should_be_skipped(ConflictPolicy policy)
    {
        var plain = RecordOf("a");
        var head = plain.Siblings[0] with
        {
            Value = (CollectionHead.Empty with { Id = Guid.NewGuid() }).Encode(),
            ContentType = CollectionType.List.ContentType(CollectionForm.Head),
        };
        var loaded = RestoredRecord.Of(RecordCodec.Encode(new Record(plain.Vector, [head])), stored: null, restoreId: 3);

        var chunk = RestoreChunk.Parse(
            Chunk(("a/head", RecordCodec.Decode(loaded)), ("a/value", plain)), new Ring(Ring(("a/", policy))), prefix: [], now: 0);

        Assert.Equal(1, chunk.Damaged);
        Assert.Equal("a/value"u8, RowKey.KeyOf(Assert.Single(chunk.Rows).RowKey).Span);
        Assert.Null(chunk.OrdinaryPagedKey);
    }
}
