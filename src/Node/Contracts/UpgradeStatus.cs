using System.ComponentModel;

namespace AkkaKv.Node;

[Description("Whether the latest upgrade is finalized. Until it is, the cluster can be rolled back.")]
internal sealed record UpgradeStatus
{
    public bool Finalized { get; set; }

    [Description("The version for which the responding node would finalize the cluster: the latest one that added stored formats.")]
    public string Version { get; set; } = "";

    [Description("The earliest version that can run in the cluster.")]
    public string? FinalizedVersion { get; set; }

    [Description("The features that stay off until the upgrade is finalized.")]
    public IReadOnlyList<WaitingFeatureInfo> Waiting { get; set; } = [];

    [Description("Why the upgrade cannot be finalized now, with one entry for each member that prevents it.")]
    public IReadOnlyList<string> Blockers { get; set; } = [];
}

[Description("A feature that waits for the upgrade to be finalized.")]
internal sealed record WaitingFeatureInfo
{
    [Description("A stable identifier, such as mergeable-history.")]
    public string Name { get; set; } = "";

    public string Description { get; set; } = "";
}
