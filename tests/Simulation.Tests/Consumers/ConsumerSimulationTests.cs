using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

[Trait("Category", "Slow")]
public sealed class ConsumerSimulationTests(ITestOutputHelper output)
{
    [Fact]
    public void Every_change_should_reach_a_handler() => Seeds.Run(
        output, "consumer", 25, (seed, trace) => ConsumerRun.Run(seed, trace: trace),
        "target verified", "target verified beside a hung range", "handler threw", "handler swallowed its cancellation",
        "handler returned late", "invalid value corrected", "logged RangeLost", "logged RangeReset", "logged HandlerStalled");

    [Fact]
    public void Seed_should_always_produce_the_same_run()
    {
        List<string> first = [];
        List<string> second = [];

        ConsumerRun.Run(seed: 1, trace: first.Add);
        ConsumerRun.Run(seed: 1, trace: second.Add);

        Assert.Equal(first, second);
    }

    [Theory]
    [InlineData(ConsumerBug.CanceledBatchCheckpointed)]
    [InlineData(ConsumerBug.StartFixedLate)]
    [InlineData(ConsumerBug.ListingHasNoToken)]
    [Trait("Kind", "PlantedBug")]
    public void Planted_bug_should_be_found(ConsumerBug bug) =>
        Seeds.Find(output, bug.ToString(), (1, 500), seed => ConsumerRun.Run(seed, bug));
}
