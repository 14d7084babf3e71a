using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Redis commands under faults. <c>AKKAKV_SEEDS=n</c> runs n seeds; <c>AKKAKV_SEED=n</c> runs only seed n and prints its trace.
/// </summary>
[Soak("strong-seeds")]
public sealed class RedisSimulationTests(ITestOutputHelper output)
{
    [Fact]
    public void Every_history_should_be_linearizable() => Seeds.Run(
        output, "redis", 100, (seed, trace) => RedisRun.Run(seed, trace: trace),
        "Found", "Written", "Added", "PreconditionFailed", "watched key changed", "UNCERTAIN", "connection lost",
        "Put: PreconditionFailed", "Put again: Written", "Put again: PreconditionFailed", "Reserve: Found", "Reserve: NoValue");

    [Theory]
    [InlineData(RedisBug.ConditionDropped)]
    [InlineData(RedisBug.RetryAsNewWrite)]
    [InlineData(RedisBug.TimeoutCountsAsRejection)]
    [Trait("Kind", "PlantedBug")]
    public void Planted_bug_should_be_found(RedisBug bug) => Seeds.Find(output, bug.ToString(), (1, 500), seed => RedisRun.Run(seed, bug));
}
