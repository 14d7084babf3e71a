using System.ComponentModel;

namespace AkkaKv.Node;

[Description("A key's record from the disk of a replaced node.")]
internal sealed record SalvageBody
{
    [Description("The key in base64.")]
    public string Key64 { get; set; } = "";

    [Description("The stored record in base64.")]
    public string Record64 { get; set; } = "";

    [Description("True to merge the record even if its state is uncertain.")]
    public bool Force { get; set; }
}

[Description("How a salvaged record compares with the cluster's record before any merge.")]
internal sealed record SalvageResponse
{
    /// <summary>The cluster has every version, or a write that supersedes it.</summary>
    public const string Current = "current";

    /// <summary>The record has a version that the cluster has never seen.</summary>
    public const string Missed = "missed";

    /// <summary>The cluster lacks a version, but may have superseded it and then forgotten it in a purge.</summary>
    public const string Uncertain = "uncertain";

    [Description("current, missed (the cluster has never seen a version) or uncertain (it may have deleted and purged that version).")]
    public string State { get; set; } = "";
}
