using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class PauseMonitorTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);
    private static readonly Acquire Acquire = new("lock", Guid.Empty, TimeSpan.FromSeconds(2));

    private readonly PauseMonitor _pauses = new(intervalMilliseconds: 250);

    [Fact]
    public void Lock_requests_should_be_rejected_until_the_backlog_of_a_long_pause_has_been_read()
    {
        _pauses.Tick(0);
        Assert.True(_pauses.Validate(Acquire, Timeout, now: 6_000)?.IsTransient);

        for (var now = 6_000; now < 6_000 + PauseMonitor.BacklogMilliseconds; now += 250)
        {
            _pauses.Tick(now);
            Assert.NotNull(_pauses.Validate(Acquire, Timeout, now));
        }

        Assert.Null(_pauses.Validate(Acquire, Timeout, now: 6_000 + PauseMonitor.BacklogMilliseconds));
    }

    [Fact]
    public void Pause_within_the_timeout_should_reject_only_renewals_of_shorter_leases()
    {
        _pauses.Tick(0);
        _pauses.Tick(3_000);

        Assert.Null(_pauses.Validate(Acquire, Timeout, now: 3_000));
        Assert.Null(_pauses.Validate(Acquire with { FencingToken = 1, Duration = TimeSpan.FromSeconds(30) }, Timeout, now: 3_000));
        Assert.NotNull(_pauses.Validate(Acquire with { FencingToken = 1 }, Timeout, now: 3_000));
    }
}
