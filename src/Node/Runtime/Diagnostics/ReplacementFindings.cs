namespace AkkaKv.Node;

/// <summary>Reports the countdown to an automatic replacement, or what prevents it.</summary>
internal static class ReplacementFindings
{
    public static IEnumerable<Finding> Of(ClusterView view)
    {
        if (view.Ring.Document.SuspendsReplacement)
        {
            yield return new Finding(
                "replacement-suspended", "", "Members that stay down are not replaced.", "Resume replacement after the maintenance.")
            {
                Command = "akkakv cluster resume-replacement",
            };
        }
        else if (view.Replacement is { } replacement && view.Absent.Any(member => member.Name == replacement.Member))
        {
            yield return replacement.Obstacle is null ? Countdown(replacement) : Blocked(replacement);
        }
    }

    private static Finding Countdown(ReplacementInfo replacement) => new(
        "replacement-pending", replacement.Member,
        $"{replacement.Member} will be declared lost in {TimeSpan.FromSeconds(replacement.SecondsLeft):c}, and its replicas rebuilt.",
        "To prevent that, start it or run 'akkakv cluster suspend-replacement'.");

    private static Finding Blocked(ReplacementInfo replacement) => new(
        "replacement-blocked", replacement.Member, $"{replacement.Member} cannot be replaced automatically: {replacement.Obstacle}.",
        replacement.NeedsSpare
            ? "Start a new node on its rack. An autoscaler does so after akkakv.cluster.replace-after."
            : "Start the absent members if you can. Otherwise, replace each one that is permanently lost, with "
                + $"akkakv cluster replace {Findings.Quoted(replacement.Member)} NODE --lost. Writes that only they hold are then lost.");
}
