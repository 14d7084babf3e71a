using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class ClockMonitorTests
{
    private const long Start = 1_700_000_000_000;

    private static readonly ReplicaId A = new(1);
    private static readonly ReplicaId B = new(2);
    private static readonly ReplicaId C = new(3);
    private static readonly ReplicaId D = new(4);

    private readonly TwoClocks _time = new();
    private readonly ClockMonitor _watch;

    public ClockMonitorTests()
    {
        _watch = new ClockMonitor(_time);
        _watch.Use([A, B, C]);
    }

    [Fact]
    public void Lowest_reading_should_follow_a_clock_that_was_set_back()
    {
        _watch.Observe(A, Start);
        _watch.Observe(A, Start - 500);

        Assert.Equal(Start - 500, _watch.LowestReadingAt(_time.Monotonic, A));
    }

    [Fact]
    public void Clock_without_peer_readings_should_be_trusted_but_drop_nothing()
    {
        Assert.Equal(0, _watch.LeadMilliseconds);
        Assert.True(_watch.CanTimestamp && _watch.CanCheckExpiry);
        Assert.Null(_watch.DropsBefore);
    }

    [Fact]
    public void Jump_should_show_immediately()
    {
        Respond(B, Start);
        Respond(C, Start);
        Assert.Equal(Start - ClockMonitor.DropAfterMilliseconds, _watch.DropsBefore);

        _time.Physical += 86_400_000;
        Assert.Equal(86_400_000, _watch.LeadMilliseconds);
        Assert.False(_watch.CanTimestamp || _watch.CanCheckExpiry);
        Assert.Null(_watch.DropsBefore);
        Assert.Equal(new ClockOff("n1", 86_400_000), _watch.Off("n1"));
    }

    [Theory]
    [InlineData(1000, true, true)]
    [InlineData(1001, false, false)]
    [InlineData(-1000, true, true)]
    [InlineData(-1001, true, false)]
    public void Clock_that_is_behind_should_stamp_but_not_judge(long lead, bool mayStamp, bool mayJudge)
    {
        Respond(B, Start - lead);
        Respond(C, Start - lead);
        Assert.Equal((lead, mayStamp, mayJudge), (_watch.LeadMilliseconds, _watch.CanTimestamp, _watch.CanCheckExpiry));
    }

    [Theory]
    [InlineData(5000)]
    [InlineData(-5000)]
    public void One_wrong_clock_of_three_should_not_discredit_the_other_two(long wrong)
    {
        Respond(B, Start);
        Respond(C, Start + wrong);
        Assert.Equal(0, _watch.LeadMilliseconds);
        Assert.True(_watch.CanTimestamp && _watch.CanCheckExpiry && _watch.DropsBefore is not null);
        Assert.Equal([(C, wrong)], _watch.SkewedPeers());
    }

    [Fact]
    public void Delayed_message_should_not_make_this_clock_look_fast()
    {
        Respond(B, Start);
        for (var message = 0; message < 100; message++)
        {
            Pass(1);
            _watch.Observe(B, _time.Physical - 3000);
        }

        Assert.Equal(0, _watch.LeadMilliseconds);
        Pass(5000);
        _watch.Observe(B, _time.Physical - 3000);
        Pass(5000);
        _watch.Observe(B, _time.Physical - 3000);
        Assert.Equal(0, _watch.LeadMilliseconds);
        Assert.Null(_watch.DropsBefore);
    }

    [Theory]
    [InlineData(5000)]
    [InlineData(-5000)]
    public void Round_trip_should_confirm_that_the_clock_of_a_peer_has_jumped(long jump)
    {
        Respond(B, Start);
        for (var message = 0; message < 2; message++)
        {
            Pass(2000);
            _watch.Observe(B, _time.Physical + jump);
        }

        Assert.True(_watch.NeedsRoundTrip(B));
        Respond(B, _time.Physical + jump);
        Assert.Equal(-jump, _watch.LeadMilliseconds);
        Assert.False(_watch.NeedsRoundTrip(B));
    }

    [Fact]
    public void Jump_should_show_during_congestion()
    {
        Respond(B, Start);
        Pass(8000);
        _watch.Observe(B, _time.Physical - 3000, requestedAt: _time.Monotonic - 6000);
        _time.Physical += 1500;
        Assert.Equal(1500, _watch.LeadMilliseconds);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(20_000)]
    [InlineData(-20_000)]
    public void Random_delays_should_never_overstate_the_skew_nor_hide_more_than_their_length(long lead)
    {
        const int LongestDelay = 8000;
        var random = new Random(1);
        for (var message = 0; message < 2000; message++)
        {
            long? requestedAt = message % 5 == 0 ? _time.Monotonic : null;
            Pass(random.Next(LongestDelay));
            var reading = _time.Physical - lead;
            Pass(random.Next(LongestDelay));
            _watch.Observe(random.Next(2) == 0 ? B : C, reading, requestedAt);

            Assert.InRange(Math.Abs(_watch.LeadMilliseconds), Math.Abs(lead) - LongestDelay, Math.Abs(lead));
            Assert.Empty(_watch.SkewedPeers());
        }
    }

    [Fact]
    public void Peer_that_was_not_heard_for_long_should_not_count()
    {
        Respond(B, Start - 9000);
        Respond(C, Start - 9000);
        Pass(61_000);
        Assert.Equal(9000, _watch.LeadMilliseconds);
        Assert.Null(_watch.DropsBefore);
        Pass(10 * 60_000);
        Assert.Equal(0, _watch.LeadMilliseconds);
    }

    [Fact]
    public void Dropping_should_take_a_majority_of_the_members()
    {
        _watch.Use([A, B, C, D]);
        Respond(B, Start);
        Assert.Null(_watch.DropsBefore);
        Respond(C, Start);
        Assert.NotNull(_watch.DropsBefore);
        _watch.Use([A]);
        Assert.NotNull(_watch.DropsBefore);
    }

    [Fact]
    public void Jump_should_neither_reach_a_stamp_nor_stay_in_the_hybrid_clock()
    {
        Respond(B, Start);
        Respond(C, Start);
        _time.Physical += 365L * 86_400_000;
        Assert.InRange(_watch.Hybrid.Next().UnixMilliseconds, Start, Start + 1000);
        _time.Physical = Start;
        Assert.True(_watch.CanTimestamp);
    }

    [Fact]
    public void Clock_that_stamped_alone_and_was_corrected_should_stamp_with_the_corrected_time()
    {
        _time.Physical += 60_000;
        _watch.Hybrid.Next();
        _time.Physical -= 60_000;
        Assert.True(_watch.CanTimestamp);
        Assert.Equal((Start, 60_000), (_watch.Hybrid.Next().UnixMilliseconds, _watch.FutureTimestampsMilliseconds));
        Pass(60_000);
        Assert.Equal(0, _watch.FutureTimestampsMilliseconds);
    }

    [Fact]
    public void Clock_that_was_set_back_should_stamp_only_once_its_peers_agree()
    {
        Respond(B, Start);
        Respond(C, Start);
        var before = _watch.Hybrid.Next();
        _time.Physical -= 600_000;
        Assert.False(_watch.CanTimestamp);
        Assert.True(_watch.Hybrid.Next() > before);
        Assert.Equal(-600_000, _watch.Off("n1").LeadMilliseconds);

        Respond(B, _time.Physical);
        Assert.True(_watch.CanTimestamp);
        Assert.Equal(_time.Physical, _watch.Hybrid.Next().UnixMilliseconds);
    }

    private void Respond(ReplicaId peer, long physical) => _watch.Observe(peer, physical, requestedAt: _time.Monotonic);

    private void Pass(long milliseconds)
    {
        _time.Physical += milliseconds;
        _time.Monotonic += milliseconds;
    }

    private sealed class TwoClocks : TimeProvider
    {
        public long Physical { get; set; } = Start;

        public long Monotonic { get; set; } = 5000;

        public override long TimestampFrequency => 1000;

        public override long GetTimestamp() => Monotonic;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds(Physical);
    }
}
