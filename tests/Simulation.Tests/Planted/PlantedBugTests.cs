using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>Validates the checker: it must find each planted bug within a bounded number of seeds.</summary>
[Soak("ordinary-seeds")]
public sealed class PlantedBugTests(ITestOutputHelper output)
{
    private const int SeedLimit = 2_000;

    public static TheoryData<string> Bugs =>
        [.. Enum.GetValues<PlantedBug>().Where(IsMetByChance).Select(bug => bug.ToString())];

    [Theory]
    [MemberData(nameof(Bugs))]
    [Trait("Kind", "PlantedBug")]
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
    [Trait("Kind", "PlantedBug")]
    public void Client_responses_and_final_state_should_reveal(string bug) => Find(bug, looksInside: false);

    private static bool IsMetByChance(PlantedBug bug) => bug is not (PlantedBug.None or PlantedBug.CaughtUpTooEarly) && bug < PlantedBug.MoveFenceIgnored;

    private void Find(string name, bool looksInside)
    {
        var bug = Enum.Parse<PlantedBug>(name);
        var mistake = looksInside ? name : $"{name} from outside";
        Seeds.Find(output, mistake, (1, SeedLimit), seed => Simulation.Run(seed, bug, looksInside: looksInside));
    }
}
