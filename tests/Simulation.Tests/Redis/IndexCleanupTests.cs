namespace AkkaKv.Simulation.Tests;

[Soak("strong-seeds")]
public sealed class IndexCleanupTests : RedisScenario
{
    private const string Commit = "MULTI; ZADD k 1 watched; EXEC";

    private readonly IndexCleanup _cleanup;

    public IndexCleanupTests()
    {
        for (var first = 0; first < 1_500; first += 100)
            Other.Run($"ZADD k {string.Join(' ', Enumerable.Range(first, 100).Select(number => $"{number} member{number}"))}");
        Assert.Equal("Integer 1000", Other.Run("ZREMRANGEBYSCORE k 0 999"));
        _cleanup = new IndexCleanup(Server.Node.Transactions.Engine, "redis/0/k"u8.ToArray());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Cleanup_should_not_abort_a_transaction_that_watches_the_set(int earlierSteps)
    {
        for (var step = 0; step < earlierSteps; step++) CleanStep();
        Client.Run("WATCH k");

        CleanStep();
        while (_cleanup.HasMore) CleanStep();

        Assert.EndsWith("Array [Integer 1]", Client.Run(Commit), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(1, 1)]
    [InlineData(2, 0)]
    public void Cleanup_should_not_hide_the_write_of_another_client(int stepsBefore, int stepsAfter)
    {
        Client.Run("WATCH k");

        for (var step = 0; step < stepsBefore; step++) CleanStep();
        Other.Run("ZADD k 2 other");
        for (var step = 0; step < stepsAfter; step++) CleanStep();

        Assert.EndsWith("NullArray", Client.Run(Commit), StringComparison.Ordinal);
    }

    private void CleanStep()
    {
        Assert.True(_cleanup.HasMore);
        Assert.Null(Client.Wait(Server.Node.Transactions.Engine.RunAsync(_cleanup.Step, TimeSpan.FromSeconds(10))));
    }
}
