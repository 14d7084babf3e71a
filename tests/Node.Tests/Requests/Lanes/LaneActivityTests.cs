namespace AkkaKv.Node.Tests;

public sealed class LaneActivityTests
{
    private readonly LaneActivity _activity = new();

    public LaneActivityTests() => _activity.Open(now: 0);

    [Fact]
    public void Lane_should_stay_active_until_its_requests_are_answered()
    {
        _activity.RequestSent(deadline: 5000);
        _activity.RequestSent(deadline: 5000);
        _activity.ResponseReceived();
        Assert.False(IsIdleAt(250));
        _activity.ResponseReceived();
        Assert.True(IsIdleAt(500));
    }

    [Theory]
    [InlineData(5000, 5000)]
    [InlineData(long.MaxValue, 60_000)]
    public void Unanswered_request_should_keep_the_lane_active_for_a_bounded_time(long deadline, long activeUntil)
    {
        _activity.RequestSent(deadline);
        Assert.False(IsIdleAt(0));
        Assert.False(IsIdleAt(activeUntil));
        Assert.True(IsIdleAt(activeUntil + 1));
    }

    [Fact]
    public void Silence_should_count_from_the_first_frame_after_an_idle_period()
    {
        Assert.True(IsIdleAt(250));
        Assert.Equal(0, _activity.SilentFor(receivedAt: 0, now: 20_000));

        _activity.AckRequested(sequence: 1, now: 20_000);
        _activity.AckRequested(sequence: 2, now: 20_250);
        Assert.Equal(500, _activity.SilentFor(receivedAt: 0, now: 20_500));
        _activity.Acknowledged(through: 1);
        Assert.False(IsIdleAt(20_500));
        _activity.Acknowledged(through: 2);
        Assert.True(IsIdleAt(20_750));
    }

    [Fact]
    public void Lane_to_a_monitored_peer_should_not_be_idle()
    {
        Assert.True(IsIdleAt(250));
        _activity.Tick(mayIdle: false, now: 10_000);
        Assert.Equal(2000, _activity.SilentFor(receivedAt: 0, now: 12_000));
    }

    private bool IsIdleAt(long now)
    {
        _activity.Tick(mayIdle: true, now);
        return _activity.IsIdle;
    }
}
