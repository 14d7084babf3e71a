using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

[Trait("Category", "Slow")]
public sealed class RelayTests(ITestOutputHelper output)
{
    [Fact]
    public void Every_seed_should_keep_all_writes_through_relay_failures() => Seeds.Run(
        output, "relay", 25, RelayRun.Run, "relayed ReplicaStore", "relayed RegisterAccept", "relayed RecordPush", "not relayed",
        "purge begun", "tombstone purged", "partition copied locally", "write at each-quorum", "value kept",
        "available while a remote node hangs");

    [Theory]
    [InlineData(nameof(PlantedBug.RelayAcknowledgesForTargets))]
    [InlineData(nameof(PlantedBug.RelayedWriteIgnoresPurges))]
    [InlineData(nameof(PlantedBug.ImporterServesUnfinishedPull))]
    [Trait("Kind", "PlantedBug")]
    public void Planted_bug_should_be_detected(string bug) =>
        Seeds.Find(output, bug, (1, 50), seed => RelayRun.Run(seed, Enum.Parse<PlantedBug>(bug)));
}
