using System.ComponentModel;
using System.Text.Json.Serialization;

namespace AkkaKv.Node;

[Description("The autoscaler's latest decision.")]
internal sealed record AutoscalerInfo
{
    [Description("The node that runs the autoscaler.")]
    public string Node { get; set; } = "";

    public bool IsDryRun { get; set; }

    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset DecidedAt { get; set; }

    [Description(
        "steady, high, low, cooldown, grow, shrink, changing, blocked, at-maximum, hot-key, missing-reports, provider-error or "
        + "unreachable.")]
    public string State { get; set; } = "";

    public string Reason { get; set; } = "";

    public int DesiredNodes { get; set; }

    [Description("The minimum number of nodes that is in effect.")]
    public int? Least { get; set; }

    [Description("The maximum number of nodes that is in effect.")]
    public int? Most { get; set; }

    [Description("What keeps the autoscaler from acting. Absent unless an operator is needed.")]
    public string? Problem { get; set; }

    [Description("How to resolve the problem.")]
    public string? NextStep { get; set; }

    [Description("The estimated time to stream its data to a new node.")]
    public double MoveSeconds { get; set; }

    [Description("The enabled signals. Empty if the load was not evaluated, as during a change.")]
    public IReadOnlyList<ScalingSignalInfo> Signals { get; set; } = [];

    [Description("The latest attempt to resize the cluster since the autoscaler started on this node, and its reason or error.")]
    public string? LastAction { get; set; }

    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset? LastActionAt { get; set; }
}

[Description("An autoscaling signal, as a fraction of its high threshold.")]
internal sealed record ScalingSignalInfo
{
    [Description("The name of its settings under akkakv.autoscale.")]
    public string Name { get; set; } = "";

    [Description("A fraction of the high threshold. Absent unless every member reports the signal.")]
    public double? Measured { get; set; }

    [Description("The value expected after the move time, without load that more nodes would not share. The cluster grows above 1.")]
    public double Forecast { get; set; }
}
