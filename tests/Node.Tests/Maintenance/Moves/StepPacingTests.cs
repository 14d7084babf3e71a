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
}
