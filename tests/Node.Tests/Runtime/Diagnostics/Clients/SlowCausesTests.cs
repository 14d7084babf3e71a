namespace AkkaKv.Node.Tests;

public sealed class SlowCausesTests
{
    [Fact]
    public void Each_moment_should_count_toward_its_most_specific_cause()
    {
        Delay[] delays =
        [
            new(DelayKind.Retry, -50, 60, Replica: 1),
            new(DelayKind.Conflict, 20, 60),
            new(DelayKind.Replica, 100, 130, Replica: 2),
            new(DelayKind.Replica, 100, 200, Replica: 3),
            new(DelayKind.Disk, 70, 190, Replica: 3),
            new(DelayKind.Disk, 0, 250, Replica: 4),
        ];

        var causes = SlowCauses.Of(0, 250, delays, replica => $"n{replica.Value}");

        Assert.Equal("retry n1 20 ms, conflict 40 ms, queue 90 ms, disk n3 90 ms, replica n3 10 ms", string.Join(", ", causes));
    }
}
