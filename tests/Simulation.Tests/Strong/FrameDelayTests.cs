namespace AkkaKv.Simulation.Tests;

public sealed class FrameDelayTests
{
    private const long PeerClock = 1_800_000_000_000;

    private readonly FrameDelay _delay = new();

    [Fact]
    public void Frames_that_waited_for_a_paused_process_should_be_late()
    {
        Assert.Equal(0, _delay.Observe(PeerClock, now: 0));
        Assert.Equal(50, _delay.Observe(PeerClock + 100, now: 150));
        Assert.Equal(9_800, _delay.Observe(PeerClock + 200, now: 10_000));
        Assert.Equal(1_000, _delay.Observe(PeerClock + 9_001, now: 10_001));
        Assert.Equal(0, _delay.Observe(PeerClock + 10_100, now: 10_100));
    }

    [Fact]
    public void Clock_that_was_set_back_should_become_the_baseline()
    {
        _delay.Observe(PeerClock, now: 0);

        var delays = Enumerable.Range(1, 30).Select(i => _delay.Observe(PeerClock - 60_000 + (100 * i), now: 100 * i)).ToList();

        Assert.Equal(60_000, delays[0]);
        Assert.All(delays.Skip(20), delay => Assert.Equal(0, delay));
    }
}
