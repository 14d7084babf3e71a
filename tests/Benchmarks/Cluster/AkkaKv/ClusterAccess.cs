namespace AkkaKv.Benchmarks;

/// <summary>What a client needs to connect to the nodes, also from another process.</summary>
/// <param name="Nodes">The nodes.</param>
/// <param name="User">Null if access control is off.</param>
/// <param name="Password">The user's password.</param>
internal sealed record ClusterAccess(IReadOnlyList<NodeSlot> Nodes, string? User, string? Password)
{
    public static ClusterAccess Of(AkkaKvServers servers, string user = ClusterUsers.Client) =>
        new(servers.Nodes, servers.Users is null ? null : user, servers.Users?.Password);
}
