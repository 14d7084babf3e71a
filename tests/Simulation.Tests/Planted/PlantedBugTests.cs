using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>Validates the checker: it must find each planted bug within a bounded number of seeds.</summary>
[Soak("ordinary-seeds")]
public sealed class PlantedBugTests(ITestOutputHelper output)
{
    private const int SeedLimit = 2_000;

    /// <summary>The seeds that last exposed the less frequent bugs. An outdated seed only makes the search longer.</summary>
    private static readonly Dictionary<PlantedBug, int> LikelySeeds = new()
    {
        [PlantedBug.AcknowledgedBeforeSync] = 29,
        [PlantedBug.CompactionTrustsItsClock] = 49,
        [PlantedBug.CoordinatorKeepsNoHint] = 26,
        [PlantedBug.EpochNotRaisedAfterCrash] = 42,
        [PlantedBug.HintRemovedForAnotherVersion] = 110,
        [PlantedBug.UnseenNotTold] = 56,
    };

    public static TheoryData<string> Bugs =>
        [.. Enum.GetValues<PlantedBug>().Where(IsMetByChance).Select(bug => bug.ToString())];

    [Theory]
    [MemberData(nameof(Bugs))]
    public void Checker_should_find(string bug) => Find(bug, looksInside: true);

    /// <summary>
    /// Excludes two bugs that clients cannot detect. Only the replica knows which versions a put had not seen, so readers assume that those
    /// were superseded. A slightly early acknowledgment loses data only if a crash hits that exact moment.
    /// </summary>
    public static TheoryData<string> BugsSeenFromOutside =>
    [
        .. Enum.GetValues<PlantedBug>()
            .Where(bug => IsMetByChance(bug) && bug is not (PlantedBug.PutEndsWhatItHasNotSeen or PlantedBug.AcknowledgedByUnsynced))
            .Select(bug => bug.ToString()),
    ];

    [Theory]
    [MemberData(nameof(BugsSeenFromOutside))]
    public void Client_responses_and_final_state_should_reveal(string bug) => Find(bug, looksInside: false);

    private static bool IsMetByChance(PlantedBug bug) => bug is not (PlantedBug.None or PlantedBug.CaughtUpTooEarly) && bug < PlantedBug.MoveFenceIgnored;

    private void Find(string name, bool looksInside)
    {
        var bug = Enum.Parse<PlantedBug>(name);
        var first = looksInside ? LikelySeeds.GetValueOrDefault(bug, 1) : 1;
        Seeds.Find(output, name, (first, SeedLimit), seed => Simulation.Run(seed, bug, looksInside: looksInside));
    }
}
