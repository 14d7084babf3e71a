using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Clients compete for one key after another while nodes pause, so that writes are hedged and attempts arrive late.
/// <c>AKKAKV_ORACLE_SEEDS=n</c> runs n seeds; <c>AKKAKV_ORACLE_SEED=n</c> runs only seed n and prints its trace.
/// </summary>
public sealed class ClientOracleTests(ITestOutputHelper output)
{
    [Fact]
    public void Every_write_should_replace_only_what_its_writer_has_seen() => Seeds.Run(
        output, "AKKAKV_ORACLE_SEED", 250, (seed, trace) => Simulation.RunContended(seed, trace),
        "value kept", "value replaced", "siblings", "not found", "write hedged", "coordinator lost");
}
