using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Strong keys under faults. <c>AKKAKV_SEEDS=n</c> runs n seeds; <c>AKKAKV_SEED=n</c> runs only seed n and prints its trace.
/// </summary>
[Trait("Category", "Slow")]
public sealed class StrongKeysTests(ITestOutputHelper output)
{
    private const int DefaultSeeds = 100;
    private const int SeedsForBugs = 10_000;

    /// <summary>The seeds that last exposed the less frequent bugs. An outdated seed only makes the search longer.</summary>
    private static readonly Dictionary<StrongBug, int> LikelySeeds = new()
    {
        [StrongBug.ConsentToldBeforeSync] = 416,
        [StrongBug.CreatedAboveReleasedBallot] = 317,
        [StrongBug.FailedBallotReused] = 37,
        [StrongBug.ForeignFloorUsed] = 32,
        [StrongBug.ForeignPromiseUsed] = 163,
        [StrongBug.MovedUnsettled] = 55,
        [StrongBug.OldOwnersDecide] = 1_126,
        [StrongBug.PromiseToldBeforeSync] = 121,
        [StrongBug.PromiseUsedTwice] = 101,
        [StrongBug.PromisedKeyCountsAsNew] = 284,
        [StrongBug.PulledBeforeFence] = 1_812,
        [StrongBug.PurgedBesideStrayCopy] = 472,
        [StrongBug.QueryTrustsOneOwner] = 59,
        [StrongBug.ReadJoinsEarlierOne] = 192,
        [StrongBug.ReadTakesNewest] = 46,
        [StrongBug.RebuiltFromOneOwner] = 34,
        [StrongBug.RecoveredWithoutGathering] = 799,
        [StrongBug.RecoveredWithoutRevisionFloor] = 69,
        [StrongBug.RefusalsForgotten] = 86,
        [StrongBug.RepairIgnoresPromises] = 872,
        [StrongBug.RestoredCopyKeepsRows] = 265,
        [StrongBug.ShorterListNotPulled] = 539,
        [StrongBug.ShownBeforeSync] = 299,
        [StrongBug.StandInVotes] = 27,
        [StrongBug.UnverifiedDiskQueried] = 271,
        [StrongBug.UnverifiedDiskVotes] = 55,
    };

    public static TheoryData<string> Bugs =>
        [.. Enum.GetNames<StrongBug>().Except([nameof(StrongBug.None), nameof(StrongBug.PulledBeforeFence)])];

    [Fact]
    public void Every_history_should_be_linearizable() => Seeds.Run(
        output, "strong", DefaultSeeds, (seed, trace) => StrongRun.Run(seed, trace: trace),
        "Found", "NotFound", "Written", "Deleted", "Added", "UnfitValue", "Acquired", "LeaseHeld", "PreconditionFailed", "NotEnoughReplicas",
        "NoValue", "sent again", "given up", "partition pulled", "partition dropped", "purged", "disk lost", "disk restored", "recovered", "asked by an older ring",
        "new key written without a prepare", "evicted key written without a prepare", "chosen register sent to the local replica",
        "ballots compared", "vote with only ballots");

    [Theory]
    [MemberData(nameof(Bugs))]
    [Soak("strong-seeds")]
    public void Planted_bug_should_be_found(string name) => Find(Enum.Parse<StrongBug>(name));

    [Fact]
    [Soak("strong-seeds")]
    public void Rare_planted_bug_should_be_found() => Find(StrongBug.PulledBeforeFence);

    private void Find(StrongBug bug)
    {
        var first = LikelySeeds.GetValueOrDefault(bug, 1);
        var count = Seeded.Number("AKKAKV_SEEDS") ?? SeedsForBugs;
        Seeds.Find(output, bug.ToString(), (first, first + count - 1), seed => StrongRun.Run(seed, bug));
    }
}
