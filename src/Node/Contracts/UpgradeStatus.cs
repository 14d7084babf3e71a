using System.ComponentModel;

namespace AkkaKv.Node;

[Description("Whether the latest upgrade is finalized. Until it is, the cluster can be rolled back.")]
internal sealed record UpgradeStatus
{
    public bool Finalized { get; set; }

    [Description("The version for which the responding node would finalize the cluster: the latest one that added stored formats.")]
    public string Version { get; set; } = "";

    [Description("The earliest version that can run in the cluster. Absent if the cluster has never been finalized.")]
    public string? FinalizedVersion { get; set; }

    [Description("The features that stay off until the upgrade is finalized.")]
    public IReadOnlyList<WaitingFeatureInfo> Waiting { get; set; } = [];

    [Description("Why the upgrade cannot be finalized now, with one entry for each member that prevents it.")]
    public IReadOnlyList<string> Blockers { get; set; } = [];

    /// <summary>True if the cluster may use a feature. The responding node may be of a release that does not know it.</summary>
    public bool Enables(GatedFeature feature) => System.Version.TryParse(FinalizedVersion, out var finalized)
        && finalized >= System.Version.Parse(UpgradeLevel.All.Single(level => level.Feature == feature.Level).Version);
}

[Description("A feature that waits for the upgrade to be finalized.")]
internal sealed record WaitingFeatureInfo
{
    [Description("A stable identifier, such as certificate-revocation.")]
    public string Name { get; set; } = "";

    public string Description { get; set; } = "";
}
