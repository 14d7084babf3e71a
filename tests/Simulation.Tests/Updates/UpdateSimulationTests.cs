using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

public sealed class UpdateSimulationTests(ITestOutputHelper output)
{
    [Fact]
    public void Every_acknowledged_update_should_count_once() => Seeds.Run(
        output, "update", 12, (seed, trace) => UpdateRun.Run(seed, UpdateBug.None, trace),
        "update acknowledged", "update conflicted", "update read sloppily", "update resent without its condition");

    /// <summary>In this seed, a client's first write of a key becomes a sibling, and its next read misses both.</summary>
    [Fact]
    public void Update_should_build_on_a_first_write_that_became_a_sibling() =>
        Assert.Contains("update acknowledged", UpdateRun.Run(297, UpdateBug.None, trace: null).Keys);

    [Fact]
    [Trait("Kind", "PlantedBug")]
    public void Checker_should_find_an_update_that_ignores_its_clients_last_write() =>
        Find(UpdateBug.LastWriteForgotten, "did not build on");

    [Fact]
    [Trait("Kind", "PlantedBug")]
    public void Checker_should_find_an_update_that_starts_over_after_an_unknown_outcome() =>
        Find(UpdateBug.TimeoutTakenForConflict, "applied twice");

    [Fact]
    [Trait("Kind", "PlantedBug")]
    public void Checker_should_find_an_update_that_needs_a_quorum() => Find(UpdateBug.ConditionRequired, "failed although");

    private void Find(UpdateBug bug, string symptom) => Seeds.Find(output, bug.ToString(), (1, 2_000), seed =>
    {
        var fault = Xunit.Record.Exception(() => UpdateRun.Run(seed, bug, trace: null));
        if (fault?.Message.Contains(symptom, StringComparison.Ordinal) == true) throw fault;
    });
}
