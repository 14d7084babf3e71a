namespace AkkaKv.Node;

/// <summary>Something that keeps the autoscaler from acting, and that an operator must resolve.</summary>
/// <param name="Key">Identifies the problem from one check to the next.</param>
/// <param name="What">A clause that describes it.</param>
/// <param name="NextStep">The recommended action, in full sentences.</param>
/// <param name="Delay">How long it must last before it is reported.</param>
internal sealed record ScalingProblem(string Key, string What, string NextStep, TimeSpan Delay)
{
    private const string CheckPod = "On Kubernetes, run 'kubectl describe pod' to see whether a machine, a volume or quota is missing.";

    /// <summary>Restarts and large partitions can take minutes.</summary>
    private static readonly TimeSpan StallTime = TimeSpan.FromMinutes(10);

    public static ScalingProblem ProviderError(string reason) => new(
        "provider", reason, "Check akkakv.autoscale.kubernetes, and the token and permissions of the service account.",
        TimeSpan.FromMinutes(1));

    public static ScalingProblem FailingStep(string failure) =>
        new("step", failure, "Remove the cause. The step is retried automatically.", TimeSpan.Zero);

    public static ScalingProblem NoSpace(SpaceShortage shortage) =>
        new("space", shortage.Text, "Expand its volume, and the volume size for new nodes.", TimeSpan.Zero);

    public static ScalingProblem NotJoined(OutsideNode node) => node.IsNew
        ? new($"new {node.Name}", $"{node.Name} was requested, but has not joined the ring", CheckPod, Autoscaler.StartTime)
        : new(
            $"lost {node.Name}", $"{node.Name} is no longer a member, but cannot be stopped before the nodes with higher numbers",
            "Delete its volume claim and its pod, so that it joins as a new node. Until then, it blocks drains.", StallTime);

    public static ScalingProblem Withdrawn(string reason) => new("withdrawn", reason, CheckPod, TimeSpan.Zero);

    public static ScalingProblem StoppedMember(string name) => new(
        $"stopped {name}", $"{name} was scaled away while it was a member of the ring",
        "Scale up again. To remove nodes, lower the limits with 'akkakv cluster autoscale'.", TimeSpan.FromMinutes(1));

    public static ScalingProblem AtMaximum(string reason) =>
        new("maximum", reason, "Raise the maximum with 'akkakv cluster autoscale'.", Autoscaler.StartTime);

    public static ScalingProblem MissingReports(string reason) =>
        new("reports", $"the autoscaler is on hold: {reason}", "Start the members that are down, or replace them.", StallTime);

    /// <summary>Each partition that finishes a phase changes the ring, which restarts the delay.</summary>
    public static ScalingProblem StalledChange(string change, long epoch, TimeSpan moveTime) => new(
        FormattableString.Invariant($"change {epoch}"), $"a change makes no progress: {change}",
        "Run 'akkakv cluster moves' to see what it is waiting for.", StallTime + moveTime);
}
