namespace AkkaKv.Node.Tests;

public sealed class KeyIndexWorkerTests
{
    [Theory]
    [InlineData(0, 285)]
    [InlineData(0.5, 95)]
    [InlineData(1, 5)]
    public void Worker_should_use_its_share_but_always_work_and_always_rest(double share, double restMilliseconds) =>
        Assert.Equal(restMilliseconds, KeyIndexWorker.RestAfter(TimeSpan.FromMilliseconds(95), share).TotalMilliseconds, tolerance: 0.01);
}
