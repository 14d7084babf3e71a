namespace AkkaKv.Node.Tests;

public sealed class FirstRoundsTests
{
    private const long Week = 7 * 24 * 60 * 60 * 1000;
    private const long Start = 1_800_000_000_123;

    [Theory]
    [InlineData(0, 0)]
    [InlineData(-Week, 0)]
    [InlineData(Week / 256, 1)]
    [InlineData(Week / 2, 128)]
    [InlineData(Week, 256)]
    [InlineData(3 * Week, 256)]
    public void First_rounds_should_be_spread_evenly_over_the_interval(long elapsed, int due) =>
        Assert.Equal(due, Enumerable.Range(0, 256).Count(partition => FirstRounds.IsDue(partition, 256, Week, Start, Start + elapsed)));
}
