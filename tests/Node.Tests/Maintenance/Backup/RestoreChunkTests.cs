using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.TestRestores;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

public sealed class RestoreChunkTests
{
    [Theory]
    [InlineData(ConflictPolicy.Strong)]
    [InlineData(ConflictPolicy.LastWriteWins)]
    internal void Head_that_an_earlier_release_has_loaded_with_its_old_id_should_be_skipped(ConflictPolicy policy)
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

    [Theory]
    [InlineData(MergeableContentTypes.Set, true)]
    [InlineData("application/json", false)]
    public void Only_a_mergeable_value_should_be_restored_above_the_value_limit(string contentType, bool isRestored)
    {
        const int limitBytes = 10;
        var plain = RecordOf("""["first","second"]""");
        var record = new Record(plain.Vector, [plain.Siblings[0] with { ContentType = contentType }]);
        var ring = new Ring(Ring(("a/", ConflictPolicy.Strong)));

        var chunk = RestoreChunk.Parse(Chunk(("a/set", record)), ring, prefix: [], now: 0);

        Assert.Equal(isRestored, chunk.OversizedStrongValue(ring, limitBytes) is null);
        Assert.Equal(isRestored, RequestCheck.Validate(Assert.Single(chunk.StrongWrites), limitBytes) is null);
    }
}
