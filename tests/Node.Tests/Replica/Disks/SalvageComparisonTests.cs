using AkkaKv.Protocol;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

public sealed class SalvageComparisonTests
{
    private static readonly VersionActor Member = new(new ReplicaId(1), 1);
    private static readonly VersionActor Replaced = new(new ReplicaId(2), 1);
    private static readonly VersionActor OtherFormer = new(new ReplicaId(3), 1);
    private static readonly Record Common = Write(null, Member, time: 10);
    private static readonly Record Salvaged = Write(Common, Replaced, time: 20);

    [Fact]
    public void Write_that_supersedes_the_stored_version_should_be_missed() => Assert.Equal(SalvageResponse.Missed, Compare(Common));

    [Theory]
    [InlineData(15)]
    [InlineData(20)]
    [InlineData(25)]
    public void Concurrent_write_should_be_missed_regardless_of_timestamps(long time) =>
        Assert.Equal(SalvageResponse.Missed, Compare(Write(Common, Member, time)));

    [Fact]
    public void Replicated_or_superseded_write_should_be_current()
    {
        Assert.Equal(SalvageResponse.Current, Compare(Salvaged));
        Assert.Equal(SalvageResponse.Current, Compare(Write(Salvaged, Member, time: 5)));
    }

    [Theory]
    [InlineData(15, SalvageResponse.Missed)]
    [InlineData(25, SalvageResponse.Current)]
    public void Timestamps_should_decide_under_last_write_wins(long time, string expected) =>
        Assert.Equal(expected, Compare(Write(Common, Member, time), ConflictPolicy.LastWriteWins));

    [Fact]
    public void Counter_that_is_merged_with_a_later_one_should_be_missed()
    {
        var salvaged = Write(Common, Replaced, time: 20, MergeableContentTypes.Counter);
        var stored = Write(Common, Member, time: 25, MergeableContentTypes.Counter);

        foreach (var policy in new[] { ConflictPolicy.Siblings, ConflictPolicy.LastWriteWins })
        {
            Assert.Equal(SalvageResponse.Missed, SalvageComparison.Compare(salvaged, stored, policy, IsFormerMember));
            Assert.Equal(SalvageResponse.Current, SalvageComparison.Compare(salvaged, Record.Merge(stored, salvaged), policy, IsFormerMember));
        }
    }

    [Fact]
    public void Key_that_may_have_been_purged_should_be_uncertain()
    {
        Assert.Equal(SalvageResponse.Uncertain, Compare(null));
        Assert.Equal(SalvageResponse.Uncertain, Compare(Write(null, Member with { Epoch = 2 }, time: 30)));
    }

    [Fact]
    public void Write_that_is_later_than_an_unrelated_record_should_be_missed() =>
        Assert.Equal(SalvageResponse.Missed, Compare(Write(null, Member with { Epoch = 2 }, time: 15)));

    [Fact]
    public void Write_whose_vector_entry_was_pruned_should_be_uncertain() =>
        Assert.Equal(SalvageResponse.Uncertain, Compare(Write(Salvaged, Replaced with { Epoch = 2 }, time: 30).Without([Replaced])));

    [Fact]
    public void Write_of_a_former_member_whose_entry_was_pruned_should_be_uncertain()
    {
        var pruned = Write(Write(Salvaged, OtherFormer, time: 30), Member, time: 40).Without([Replaced]);

        Assert.Equal(SalvageResponse.Uncertain, Compare(pruned));
    }

    [Fact]
    public void Pruned_entry_that_returned_with_a_lower_counter_should_be_uncertain()
    {
        var second = Write(Salvaged, Replaced, time: 25);
        var stored = Write(Write(Salvaged, OtherFormer, time: 30), Member, time: 40);

        Assert.Equal(SalvageResponse.Uncertain, SalvageComparison.Compare(second, stored, ConflictPolicy.Siblings, IsFormerMember));
    }

    [Fact]
    public void Write_that_is_later_than_a_pruned_record_should_be_missed() =>
        Assert.Equal(SalvageResponse.Missed, Compare(Write(Common, OtherFormer, time: 15)));

    private static bool IsFormerMember(ReplicaId replica) => replica != Member.Replica;

    private static string Compare(Record? stored, ConflictPolicy policy = ConflictPolicy.Siblings) =>
        SalvageComparison.Compare(Salvaged, stored, policy, IsFormerMember);

    private static Record Write(Record? seen, VersionActor actor, long time, string contentType = "")
    {
        var past = seen?.Vector ?? VersionVector.Empty;
        var version = new Sibling
        {
            Dot = new Dot(actor, past.CounterOf(actor) + 1),
            WriteId = new WriteId(Guid.NewGuid(), 1),
            Timestamp = HybridTimestamp.Of(time),
            Value = "1"u8.ToArray(),
            ContentType = contentType,
        };
        return Record.Write(seen, past, version);
    }
}
