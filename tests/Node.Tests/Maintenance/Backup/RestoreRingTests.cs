using System.Text;
using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.TestRestores;
using static AkkaKv.Protocol.ConflictPolicy;

namespace AkkaKv.Node.Tests;

public sealed class RestoreRingTests
{
    private static readonly DateTimeOffset Now = TakenAt.AddDays(1);

    [Fact]
    public void Whole_restore_should_add_the_rules_and_keep_the_others()
    {
        var target = Ring(("", KeepConcurrent), ("own/", LastWriteWins));

        var next = RestoreRing.Of(target, Request(Ring(("lock/", Strong), ("cache/", LastWriteWins))), Now, minimumToken: 1);

        Assert.Equal([BecomingStrong, LastWriteWins, LastWriteWins, Siblings], PoliciesOf(next, "lock/a", "cache/a", "own/a", "a"));
        Assert.Contains(NodeFeature.Restore, next.Features);
        Assert.All(next.Partitions, partition => Assert.Equal(target.Epoch + 1, partition.ChangedInEpoch));
    }

    [Fact]
    public void Prefix_restore_should_change_no_rule_outside_the_prefix()
    {
        var source = Ring(("a", LastWriteWins), ("a/b/lock/", NearlyStrong), ("z", Strong));

        var next = RestoreRing.Of(Ring(), Request(source, prefix: "a/b/"), Now, minimumToken: 1);

        Assert.Equal([LastWriteWins, BecomingStrong, Siblings, Siblings], PoliciesOf(next, "a/b/1", "a/b/lock/1", "a/c", "z"));
    }

    [Fact]
    public void Restore_should_declare_the_indexes_within_the_prefix_and_keep_those_of_the_cluster()
    {
        var path = FieldPath.Parse("$.a");
        var source = Ring() with
        {
            Indexes = [new(1, "new", [.. "a/1"u8], path), new(2, "own", [.. "a/2"u8], path), new(3, "z", [], path)],
        };
        var own = new FieldIndex(1, "own", [.. "b/"u8], path);
        var target = Ring() with { Indexes = [own] };

        var next = RestoreRing.Of(target, Request(RingCodec.Decode(RingCodec.Encode(source)), prefix: "a/"), Now, minimumToken: 1);

        Assert.Equal<FieldIndex>([own, source.Indexes[0] with { Id = next.Epoch << 16 }], next.Indexes);
    }

    [Fact]
    public void Restore_should_declare_the_feeds_within_its_prefix_and_keep_those_of_the_cluster()
    {
        var source = Ring() with { Feeds = [FeedOf("a/new/", hours: 2), FeedOf("a/own/", hours: 2), FeedOf("other/", hours: 2)] };
        var target = Ring() with { Feeds = [FeedOf("a/own/", hours: 1)] };

        var next = RestoreRing.Of(target, Request(source, prefix: "a/"), Now, minimumToken: 1);

        Assert.Equal(
            [("a/own/", 1, 1L << 30), ("a/new/", 2, 2L << 30)],
            next.Feeds.Select(feed => (Encoding.UTF8.GetString(feed.Prefix.AsSpan()), feed.Retention.Hours, feed.LimitBytes)));
        Assert.Distinct(next.Feeds.Select(feed => feed.Id));

        static Feed FeedOf(string prefix, long hours) => new(Id: 2, [.. Encoding.UTF8.GetBytes(prefix)], TimeSpan.FromHours(hours), hours << 30);
    }

    [Fact]
    public void Floor_should_rise_with_each_new_cluster_and_each_recovery_of_one_copy()
    {
        var older = RingRecovery.WithFirstRevisionFloor(Ring(("lock/", Strong)), Now.AddHours(-2)).Needing(NodeFeature.StrongKeys);
        var newer = RingRecovery.WithFirstRevisionFloor(Ring(("lock/", Strong)), Now);

        var first = RingRecovery.WithRevisionFloor(older, Now.AddHours(-1), minimumToken: 1);
        var second = RingRecovery.WithRevisionFloor(older, Now, minimumToken: 1);

        const long Writes = 1_000_000_000;
        Assert.True(newer.RevisionFloor > older.RevisionFloor + Writes);
        Assert.True(second.RevisionFloor > first.RevisionFloor + Writes);
    }

    [Fact]
    public void Strong_keys_should_stay_strong()
    {
        var request = Request(Ring(("lock/", LastWriteWins), ("count/", Strong)));

        var next = RestoreRing.Of(Ring(("lock/", Strong), ("count/", Strong)), request, Now, minimumToken: 1);

        Assert.Equal([Strong, Strong], PoliciesOf(next, "lock/a", "count/a"));
        Assert.Equal("lock/"u8, Assert.Single(RestoreRing.SkippedRules(next, request)).Prefix.AsSpan());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1L << 52)]
    public void Floor_should_exceed_what_recoveries_and_earlier_restores_have_issued_since_the_backup(long highestRevision)
    {
        const long Writes = 1_000_000_000;
        var source = Ring(("lock/", Strong)) with { RevisionFloor = highestRevision };
        var request = Request(source) with { HighestRevision = highestRevision };
        var recovered = RingRecovery.WithRevisionFloor(source, Now.AddHours(-2), minimumToken: 1);

        var first = RestoreRing.Of(Ring(), request, Now.AddHours(-1), minimumToken: 1);
        var second = RestoreRing.Of(Ring(), request, Now, minimumToken: 1);

        Assert.True(first.RevisionFloor > recovered.RevisionFloor + Writes);
        Assert.True(second.RevisionFloor > first.RevisionFloor + Writes);
    }

    [Fact]
    public void Floor_should_neither_fall_nor_overflow()
    {
        Assert.Equal(1L << 52, RestoreRing.Of(Ring() with { RevisionFloor = 1L << 52 }, Request(), Now, minimumToken: 1).RevisionFloor);
        Assert.Throws<RingChangeException>(() => RestoreRing.Of(Ring(), Request() with { HighestRevision = long.MaxValue }, Now, 1));
    }

    private static IEnumerable<ConflictPolicy> PoliciesOf(RingDocument ring, params string[] keys) =>
        keys.Select(key => new ConflictPolicies(ring.ConflictRules).Of(Encoding.UTF8.GetBytes(key)));
}
