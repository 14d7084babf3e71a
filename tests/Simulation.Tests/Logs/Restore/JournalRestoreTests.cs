using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// A backup copies each key of a journal at another moment. After its restore, each actor recovers a prefix of its events and continues,
/// and consumers miss no event.
/// </summary>
public sealed class JournalRestoreTests(ITestOutputHelper output)
{
    private const string Name = "journal";
    private const int DefaultSeeds = 20;

    [Fact]
    [Trait("Category", "Slow")]
    public void Actors_should_recover_every_acknowledged_event_although_they_delete_events_during_the_backup() => Seeds.Run(
        output, Name, DefaultSeeds, (seed, _) => new RestoreRun(seed, holdsDeletions: true).Run(),
        "Shortened", "rolled back", "interrupted", "IntoEmpty", "Overwrite", "MissingOnly", "missing after a deletion");

    [Fact]
    [Trait("Category", "Slow")]
    public void Actors_should_recover_every_acknowledged_event_from_a_backup_of_an_earlier_release() => Seeds.Run(
        output, Name, DefaultSeeds, (seed, _) => new RestoreRun(seed, holdsDeletions: false) { Deletes = false }.Run(), "Shortened");

    [Fact]
    [Trait("Category", "Slow")]
    public void Actors_that_deleted_events_during_a_backup_of_an_earlier_release_should_recover_a_prefix_or_be_reported() => Seeds.Run(
        output, Name, DefaultSeeds, (seed, _) => new RestoreRun(seed, holdsDeletions: false).Run(), "FromSnapshot", "Incomplete");

    [Fact]
    [Trait("Category", "Slow")]
    public void Actors_that_deleted_events_during_an_export_should_recover_every_acknowledged_event() => Seeds.Run(
        output, Name, DefaultSeeds, (seed, _) => new RestoreRun(seed, holdsDeletions: false) { IsExport = true }.Run(),
        "FromSnapshot", "late head", "late snapshot");

    [Fact]
    [Trait("Category", "Slow")]
    public void Actors_should_recover_a_prefix_from_a_local_backup_or_be_reported() => Seeds.Run(
        output, Name, DefaultSeeds, (seed, _) => new RestoreRun(seed, holdsDeletions: true) { IsLocal = true }.Run(), "Shortened");

    [Fact]
    [Trait("Kind", "PlantedBug")]
    public void Restore_that_relies_on_the_hold_of_a_local_backup_should_be_found() => Seeds.Find(
        output, "local hold", (1, 300), seed => new RestoreRun(seed, holdsDeletions: true) { IsLocal = true, TrustsLocalHold = true }.Run());

    [Fact]
    [Trait("Kind", "PlantedBug")]
    public void Export_that_omits_late_deletions_should_be_found() => Seeds.Find(
        output, "no late heads", (1, 60), seed => new RestoreRun(seed, holdsDeletions: false) { IsExport = true, ForgetsLateHeads = true }.Run());

    [Fact]
    [Trait("Kind", "PlantedBug")]
    public void Backup_that_does_not_hold_deletions_should_be_found() =>
        Seeds.Find(output, "no hold", (1, 30), seed => new RestoreRun(seed, holdsDeletions: true) { ForgetsHold = true }.Run());
}
