using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>The estimates and the progress of a join that moves 12 of 48 partition replicas.</summary>
public sealed class MoveProgressTests
{
    private static readonly ReplicaId N1 = new(1), N4 = new(4);
    private static readonly RingDocument Before = Rings.Of(N1, new ReplicaId(2), new ReplicaId(3));
    private static readonly RingPlan Join = RingPlan.Of(Before, [new JoinEdit(Rings.CardOf(4) with { Replica = N4.Value })]);

    [Fact]
    public void Time_left_should_follow_the_receivers_rate_and_measured_partition_size()
    {
        var receiver = new MovingInfo
        {
            Arriving = 12,
            Pulled = 2,
            CompletedPartitions = 2,
            CompletedBytes = 2000,
            PartialBytes = 500,
            BytesPerSecond = 100,
        };
        var progress = Describe(receiver);
        Assert.Equal((2, 10, 2500, 9500), (progress.PartitionsDone, progress.PartitionsLeft, progress.BytesDone, progress.BytesLeft));
        Assert.Equal((100, 95.0, 1), (progress.BytesPerSecond, progress.SecondsLeft, progress.ToHandOff));
        Assert.Equal(["n1", "n4"], progress.Members.Select(member => member.Name));
        Assert.Null(Describe(receiver with { Paused = true }).SecondsLeft);
        Assert.Null(Describe(receiver with { BytesPerSecond = 0 }).SecondsLeft);
    }

    [Fact]
    public void Moves_should_finish_when_the_ring_is_settled_and_every_member_has_handed_off()
    {
        var clean = new MovingInfo { CleanEpoch = Before.Epoch };

        Assert.False(Describe(new MovingInfo { Arriving = 12, Pulled = 12 }).IsFinished);
        Assert.True(IsFinished(clean, clean, clean));
        Assert.False(IsFinished(clean, clean, new MovingInfo { CleanEpoch = Before.Epoch - 1 }));
        // An older release reports only the partitions to hand off.
        Assert.True(IsFinished(clean, clean, new MovingInfo()));
        Assert.False(IsFinished(clean, clean, new MovingInfo { ToHandOff = 1 }));
        // A fallback keeps copies for a member that is down.
        Assert.True(IsFinished(clean, new MovingInfo { ToHandOff = 1, CleanEpoch = 0 }));

        static bool? IsFinished(params MovingInfo[] reports) => MoveProgressDescription
            .Of(Before, Before.Members.Zip(reports).ToDictionary(pair => pair.First.ReplicaId, pair => pair.Second)).IsFinished;
    }

    [Fact]
    public void Receiver_of_an_older_release_or_without_a_report_should_still_count()
    {
        var old = Describe(new MovingInfo { Arriving = 12, Pulled = 3 });
        Assert.Equal((9, 9 * 700, null), (old.PartitionsLeft, old.BytesLeft, old.SecondsLeft));
        var silent = Describe(null);
        Assert.Equal(12, silent.PartitionsLeft);
        Assert.NotNull(silent.Members[^1].Error);
    }

    [Fact]
    public void Stalled_handoff_should_list_the_member_that_is_down_and_estimate_no_time()
    {
        var reports = new Dictionary<ReplicaId, MovingInfo> { [N1] = new() { ToHandOff = 1, Error = "unreachable" }, [new(3)] = new() };
        var progress = MoveProgressDescription.Of(Before, reports);
        Assert.Equal(["n1", "n2"], progress.Members.Select(member => member.Name));
        Assert.Null(progress.SecondsLeft);
        reports[N1] = new();
        Assert.Empty(MoveProgressDescription.Of(Before, reports).Members);
    }

    [Fact]
    public void Empty_first_partition_should_not_replace_the_estimated_size() =>
        Assert.Equal(11 * 700, Describe(new MovingInfo { Arriving = 12, Pulled = 1, CompletedPartitions = 1, CompletedBytes = 0 }).BytesLeft);

    [Fact]
    public void Pull_should_not_be_complete_if_the_disk_rejects_its_progress()
    {
        var files = new FaultInjectionFileSystem();
        files.CreateDirectory("/data");
        var log = new TransferLog(files, "/data/transfers");
        files.OnCall = _ => throw new IOException("No space left on device");

        Assert.ThrowsAny<IOException>(() => log.Keep(PullProgress.Begin(1, 2) with { IsComplete = true }));
        Assert.False(log.IsComplete((1, 2)));
    }

    [Fact]
    public void Plan_should_use_the_limits_that_the_receivers_report()
    {
        PlannedReceiver[] receivers =
        [
            new("n4", 12, new TransferLimitsInfo { AvailableBytes = 1_200 }),
            new("n5", 12, new TransferLimitsInfo { BytesPerSecond = 50 }),
            new("n6", 12, Limits: null),
        ];
        Assert.Equal([long.MaxValue, 50, 7], Enumerable.Range(1, 3).Select(count => PlannedReceiver.LowestRateLimit(receivers[..count], assumed: 7)));
        Assert.Null(PlannedReceiver.SpaceWarning(receivers, new PartitionSize(100, 1)));
        Assert.StartsWith(
            "n4 will receive about 1,212 bytes before compression, but has space for 1,200. Add disk space",
            PlannedReceiver.SpaceWarning(receivers, new PartitionSize(101, 1)), StringComparison.Ordinal);
    }

    [Fact]
    public void Estimate_should_use_the_lowest_rate()
    {
        var size = new PartitionSize(100_000_000, 100_000);
        Assert.InRange(MoveEstimate.Of(Join, size, long.MaxValue, share: 1).TotalSeconds, 3, 15);
        Assert.InRange(MoveEstimate.Of(Join, size, 1_000_000, share: 0.1).TotalSeconds, 1200, 1205);
        Assert.InRange(MoveEstimate.Of(Join, size, long.MaxValue, share: 0.1).TotalSeconds, 30, 150);
        Assert.Equal(TimeSpan.Zero, MoveEstimate.Of(RingPlan.Of(Before, []), size, 1, 1));
    }

    [Theory]
    [InlineData(1_000, long.MaxValue, 37)]
    [InlineData(8_000, long.MaxValue, 61)]
    [InlineData(null, long.MaxValue, 16)]
    [InlineData(8_000, 5_000_000L, 5)]
    public void Estimate_under_load_should_depend_on_the_row_size_and_the_limit(int? rowBytes, long limit, double megabytesPerSecond)
    {
        var time = MoveEstimate.UnderLoad(bytes: 1e9, rows: 1e9 / rowBytes, limit);

        Assert.Equal(megabytesPerSecond, Math.Round(1_000 / time.TotalSeconds));
    }

    [Theory]
    [InlineData(160)]
    [InlineData(32_000)]
    public void Sample_should_estimate_the_mean_partition(int rows)
    {
        var size = PartitionSize.Sample(new UniformRows(rows), new Ring(Before), N1);
        Assert.InRange(size.Rows, 0.9 * rows / 16, 1.1 * rows / 16);
        Assert.InRange(size.Bytes, 0.9 * 116 * rows / 16, 1.1 * 116 * rows / 16);
    }

    [Fact]
    public void Sample_should_count_a_large_collection_among_empty_partitions()
    {
        var ring = new Ring(Before);
        var size = PartitionSize.Sample(new UniformRows(160_000, ring.RangeOf(9)), ring, N1);
        Assert.InRange(16 * size.Rows, 8_000, 12_000);
    }

    [Fact]
    public void Meter_should_ignore_the_wait_for_the_first_byte_and_fall_to_zero_in_a_stall()
    {
        var meter = new TransferMeter();
        var now = 0L;
        Assert.Equal(0, Run(seconds: 30, bytesPerTick: 0));
        Assert.Equal(1000, Run(seconds: 2, bytesPerTick: 250));
        Assert.Equal(0, Run(seconds: 11, bytesPerTick: 0));

        long Run(int seconds, int bytesPerTick) => Enumerable.Range(0, 4 * seconds).Select(_ =>
        {
            meter.Add(bytesPerTick);
            return meter.Sample(now += 250);
        }).ToList()[^1];
    }

    private static MoveProgressInfo Describe(MovingInfo? receiver)
    {
        var reports = new Dictionary<ReplicaId, MovingInfo> { [N1] = new() { PartitionBytes = 700, ToHandOff = 1 }, [new(2)] = new(), [new(3)] = new() };
        if (receiver is not null) reports[N4] = receiver;
        return MoveProgressDescription.Of(Join.After, reports);
    }

    private sealed class UniformRows(int count, TokenRange? within = null) : IReplicaRows
    {
        private readonly List<byte[]> _keys =
            [.. Enumerable.Range(0, count).Select(key => RowKey.Of(Encoding.UTF8.GetBytes($"{key:D8}"))).OrderBy(key => RowKey.TokenOf(key).Value)];

        public IEnumerable<StorageRow> Scan(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) => _keys
            .Where(key => key.AsSpan().SequenceCompareTo(from.Span) >= 0 && key.AsSpan().SequenceCompareTo(until.Span) < 0)
            .Where(key => within?.Contains(RowKey.TokenOf(key)) != false)
            .Select(key => new StorageRow(key, new byte[100]));

        public ReadOnlyMemory<byte>? Get(ReadOnlyMemory<byte> rowKey) => throw new NotSupportedException();
    }
}
