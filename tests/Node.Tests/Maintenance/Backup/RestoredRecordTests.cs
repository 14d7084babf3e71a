using System.Text;
using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.TestRestores;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

public sealed class RestoredRecordTests
{
    [Theory]
    [InlineData("")]
    [InlineData("one")]
    [InlineData("one", "two", "three")]
    public void Restored_versions_should_keep_their_content_and_lose_their_replicas(params string[] values)
    {
        var written = RecordOf(values);
        var backup = new Record(written.Vector, written.Siblings.Select(version => version with { ExpiresAtUnixMilliseconds = 12_345 }));

        var restored = Restore(backup, stored: null, restoreId: 5)!;

        Assert.Equal([new VectorEntry(new VersionActor(VersionActor.Restore, 5), (ulong)values.Length)], restored.Vector.Entries.ToArray());
        Assert.Equal(backup.Versions.Select(Content), restored.Versions.Select(Content));

        static Sibling Content(Sibling version) => version with { Dot = default, WriteId = default };
    }

    [Fact]
    public void Owners_that_held_different_records_should_converge_on_the_backup()
    {
        var backup = RecordOf("backup");
        Record?[] before = [RecordOf(10, "a"), RecordOf(20, "b", "c"), null];

        var merged = before.Select(stored => Restore(backup, stored, restoreId: 5)!).Concat(before.OfType<Record>())
            .Aggregate(Record.Merge);

        Assert.Equal(["backup"], ValuesOf(merged));
    }

    [Fact]
    public void Backup_should_replace_a_record_that_has_superseded_it()
    {
        var backup = RecordOf("old");
        var stored = Record.Write(backup, backup.Vector, RecordOf(10, "new").Siblings[0]);

        Assert.Equal(["old"], ValuesOf(Record.Merge(stored, Restore(backup, stored, restoreId: 5)!)));
    }

    [Fact]
    public void Sibling_that_was_written_by_a_retry_should_stay_visible_in_the_original_cluster()
    {
        var written = RecordOf("retried", "other");
        var retried = written.Siblings[0] with { WriteId = written.Siblings[0].WriteId.AsRetry() };
        var backup = new Record(written.Vector, [retried, written.Siblings[1]]);

        Assert.Equal(["retried", "other"], ValuesOf(Record.Merge(backup, Restore(backup, stored: backup, restoreId: 5)!)));
    }

    [Fact]
    public void Only_a_later_restore_should_replace_a_write_that_followed_the_restore()
    {
        var backup = RecordOf("backup");
        var restored = Restore(backup, stored: null, restoreId: 5)!;
        var stored = Record.Write(restored, restored.Vector, RecordOf(10, "later").Siblings[0]);

        Assert.Null(Restore(backup, stored, restoreId: 4));
        Assert.Null(Restore(backup, stored, restoreId: 5));
        Assert.Equal(["backup"], ValuesOf(Record.Merge(stored, Restore(backup, stored, restoreId: 6)!)));
    }

    [Fact]
    public void Only_a_visible_value_of_a_client_should_keep_a_key_from_being_restored()
    {
        var written = RecordOf("a", "b");
        var deleted = new Record(written.Vector, [written.Siblings[0], written.Siblings[1] with { IsTombstone = true, Value = default }]);
        var expired = new Record(written.Vector, [written.Siblings[0] with { ExpiresAtUnixMilliseconds = 1 }]);

        Assert.True(RestoredRecord.HasClientValue(deleted, ConflictPolicy.KeepConcurrent, TakenAt));
        Assert.False(RestoredRecord.HasClientValue(deleted, ConflictPolicy.LastWriteWins, TakenAt));
        Assert.False(RestoredRecord.HasClientValue(expired, ConflictPolicy.KeepConcurrent, TakenAt));
        Assert.False(RestoredRecord.HasClientValue(Restore(written, stored: null, restoreId: 5)!, ConflictPolicy.KeepConcurrent, TakenAt));
    }

    [Fact]
    public void Backdated_record_should_keep_its_winner_and_lose_to_a_concurrent_write()
    {
        var earlier = HybridTimestamp.Of(TakenAt.ToUnixTimeMilliseconds() - 1);
        var backup = RecordCodec.Decode(RestoredRecord.Backdated(RecordCodec.Encode(RecordOf("loser", "winner")), earlier));

        var restored = Restore(backup, stored: null, restoreId: 5)!;

        Assert.Equal(["winner"], ValuesOf(restored));
        Assert.Equal(["client"], ValuesOf(Record.Merge(restored, RecordOf(10, "client")).Resolve(ConflictPolicy.LastWriteWins)));
    }

    private static Record? Restore(Record backup, Record? stored, uint restoreId)
    {
        var row = stored is null ? default(ReadOnlyMemory<byte>?) : RecordCodec.Encode(stored);
        return RestoredRecord.Of(RecordCodec.Encode(backup), row, restoreId) is { } restored ? RecordCodec.Decode(restored) : null;
    }

    private static IEnumerable<string> ValuesOf(Record record) =>
        record.Versions.Select(version => Encoding.UTF8.GetString(version.Value.Span));
}
