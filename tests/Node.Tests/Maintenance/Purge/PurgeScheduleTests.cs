using AkkaKv.Storage;

namespace AkkaKv.Node.Tests;

public sealed class PurgeScheduleTests
{
    private const long Interval = 60_000;

    private static readonly TokenRange Partition = TokenRange.All;
    private static readonly SpaceEstimate MassDelete = new() { LiveRows = 1000, TombstoneRows = 9000, TableBytes = 10_000_000 };

    private readonly PurgeSchedule _schedule = new(Interval, startedAt: 0);
    private long _now;

    [Theory]
    [InlineData(100, 1.0, 0)]
    [InlineData(100, 0.25, 900)]
    [InlineData(60_000, 0.25, 2_000)]
    public void Pause_should_grow_with_the_client_load_but_let_purges_keep_up(long elapsed, double share, int expected) =>
        Assert.Equal(TimeSpan.FromMilliseconds(expected), _schedule.PauseAfter(elapsed, share, partitions: 90));

    [Theory]
    [InlineData(0, 0, 0, 0, false)]
    [InlineData(1000, 0, 0, 1_000_000, false)]
    [InlineData(1000, 499, 0, 1_000_000, false)]
    [InlineData(1000, 500, 0, 1_000_000, true)]
    [InlineData(1000, 250, 250, 1_000_000, true)]
    [InlineData(1000, 200, 0, 200_000, true)]
    [InlineData(1000, 1, 0, 0, false)]
    public void Purge_should_be_worthwhile_only_for_a_fair_share(long live, long tombstones, long expired, long bytes, bool expected) =>
        Assert.Equal(expected, PurgeSchedule.IsWorthPurging(
            new SpaceEstimate { LiveRows = live, TombstoneRows = tombstones, ExpiredRows = expired, TableBytes = bytes }));

    [Theory]
    [InlineData(1_000_000, 1)]
    [InlineData(5000, 1)]
    [InlineData(500, 10)]
    [InlineData(1, 60)]
    public void Partition_with_fewer_tombstones_should_wait_longer(long tombstones, int intervals)
    {
        var estimate = new SpaceEstimate { TombstoneRows = tombstones };

        Assert.Equal(intervals, IntervalsUntilPurge(estimate, new PurgeResult(tombstones, null)));
        Assert.False(_schedule.MayBeDue(Partition, _now + Interval - 1));
        Assert.Equal(intervals, IntervalsUntilPurge(estimate, new PurgeResult(tombstones, null)));
    }

    [Fact]
    public void Purges_that_remove_little_should_back_off_until_the_estimate_changes()
    {
        var waits = Enumerable.Range(0, 8).Select(_ => IntervalsUntilPurge(MassDelete, new PurgeResult(10, null))).ToList();

        Assert.Equal([1, 2, 4, 8, 16, 32, 60, 60], waits);
        Assert.Equal(1, IntervalsUntilPurge(MassDelete with { TombstoneRows = 12_000 }, default));
        Assert.Equal(1, IntervalsUntilPurge(MassDelete with { TombstoneRows = 6000 }, default));
    }

    [Fact]
    public void Blocked_purge_should_be_reported_and_retried_until_it_succeeds()
    {
        var few = new SpaceEstimate { TombstoneRows = 10 };
        IntervalsUntilPurge(few, new PurgeResult(0, "n4 holds stray copies"));
        Assert.Equal("n4 holds stray copies", _schedule.BlockedBy);

        Assert.Equal(2, IntervalsUntilPurge(few, new PurgeResult(10, null)));
        Assert.Null(_schedule.BlockedBy);
    }

    [Fact]
    public void Blocker_should_be_forgotten_when_the_partition_needs_no_purge_from_this_node()
    {
        IntervalsUntilPurge(MassDelete, new PurgeResult(0, "blocked"));
        Assert.False(_schedule.IsDue(Partition, new SpaceEstimate { LiveRows = 1000 }, _now + 100 * Interval));
        Assert.Null(_schedule.BlockedBy);

        IntervalsUntilPurge(MassDelete, new PurgeResult(0, "blocked"));
        _schedule.Retain([]);
        Assert.Null(_schedule.BlockedBy);
    }

    /// <summary>Advances the time until the partition is due, and records a purge.</summary>
    private int IntervalsUntilPurge(SpaceEstimate estimate, PurgeResult result)
    {
        var intervals = Enumerable.Range(0, 100).First(count => _schedule.IsDue(Partition, estimate, _now + count * Interval));
        _now += intervals * Interval;
        _schedule.Record(Partition, estimate, result, _now);
        return intervals;
    }
}
