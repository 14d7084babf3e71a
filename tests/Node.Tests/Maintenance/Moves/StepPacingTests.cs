namespace AkkaKv.Node.Tests;

public sealed class StepPacingTests
{
    [Fact]
    public void Pause_should_grow_with_the_move_and_end_with_its_last_pending_partition()
    {
        var pacing = new StepPacing();
        (long Now, bool HasPending, long Pause)[] rings =
            [(1_000, true, 0), (3_000, true, 500), (90_000, true, StepPacing.LongestPauseMilliseconds), (92_000, false, 0), (93_000, true, 0)];
        foreach (var (now, hasPending, pause) in rings)
        {
            pacing.OnRing(hasPending, now);
            Assert.Equal((false, true), (pacing.IsDue(now + pause - 1), pacing.IsDue(now + pause)));
        }
    }

    [Theory]
    [InlineData(3, 40)]
    [InlineData(24, 40)]
    [InlineData(100, 10)]
    [InlineData(300, 5)]
    public void Leader_of_a_large_cluster_should_poll_less_often(int members, int pollsInTenSeconds)
    {
        var pacing = new StepPacing();

        Assert.Equal(pollsInTenSeconds, Enumerable.Range(0, 40).Count(step => pacing.TryBeginPoll(members, now: step * 250)));
    }
}
