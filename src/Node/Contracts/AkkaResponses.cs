using System.ComponentModel;

namespace AkkaKv.Node;

[Description("The state of the Akka cluster.")]
internal sealed record AkkaClusterResponse
{
    [Description("The Akka address of the responding node.")]
    public string Self { get; set; } = "";

    public string? Leader { get; set; }

    public IReadOnlyList<AkkaMemberInfo> Members { get; set; } = [];
}

[Description("A member of the Akka cluster.")]
internal sealed record AkkaMemberInfo
{
    public string Address { get; set; } = "";

    public IReadOnlyList<string> Roles { get; set; } = [];

    public string Status { get; set; } = "";

    public bool IsUnreachable { get; set; }

    public string AppVersion { get; set; } = "";
}

[Description("An Akka cluster event. A leader event has only an address, which is empty if there is no leader.")]
internal sealed record AkkaEventInfo
{
    [Description("leader, reachable, unreachable, or a member event such as up or removed.")]
    public string Event { get; set; } = "";

    public string Address { get; set; } = "";

    public IReadOnlyList<string>? Roles { get; set; }

    public string? Status { get; set; }

    public bool? IsUnreachable { get; set; }

    public string? AppVersion { get; set; }
}

[Description("A command that was submitted to the Akka cluster. It takes effect through gossip.")]
internal sealed record AkkaCommandResponse
{
    [Description("The affected members.")]
    public IReadOnlyList<string> Addresses { get; set; } = [];
}
