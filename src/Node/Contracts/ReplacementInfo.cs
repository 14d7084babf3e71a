using System.ComponentModel;

namespace AkkaKv.Node;

[Description("The automatic replacement of a member that is down.")]
internal sealed record ReplacementInfo
{
    public string Member { get; set; } = "";

    [Description("The time until the member has been down for akkakv.cluster.replace-after.")]
    public long SecondsLeft { get; set; }

    [Description("Why the member cannot be replaced, as a clause. Absent if nothing prevents it.")]
    public string? Obstacle { get; set; }

    [Description("True if a waiting node would remove the obstacle.")]
    public bool NeedsSpare { get; set; }
}

[Description("A member that the reporting node sees as down.")]
internal sealed record DowntimeInfo
{
    public string ReplicaId { get; set; } = "";

    [Description("For how long the member has been suspected and silent. A restarted node may continue the count of the other members.")]
    public long Seconds { get; set; }
}
