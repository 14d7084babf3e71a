using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Tells a node with a single tenant that other members serve different ones.</summary>
/// <remarks>All nodes share the replicas, so a flood through one node also delays the clients of the others.</remarks>
internal sealed class RemoteTenants
{
    /// <summary>A larger cluster is sampled.</summary>
    private const int AskedMembers = 12;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private readonly NodeContext _node;
    private readonly RequestMonitor _monitor;
    private readonly MemberQuery<int, TenantId[]> _ask;

    public RemoteTenants(NodeContext node, RequestMonitor monitor, MemberQueries members)
    {
        _node = node;
        _monitor = monitor;
        _ask = members.Define("tenants", Patience, (int count) => Task.FromResult(Active(count)));
    }

    /// <summary>Asks other members in the background.</summary>
    public void Look() => _ = Task.Run(() =>
    {
        if (_node.Ring is not { } ring || Active(count: 1) is not [var own]) return Task.CompletedTask;
        var others = ring.Members.Where(member => member.ReplicaId != _node.Self).Shuffle().Take(AskedMembers);
        return Task.WhenAll(others.Select(member => CompareAsync(member, own)));
    });

    private async Task CompareAsync(RingMember member, TenantId own)
    {
        // Of any two tenants, at least one differs from this node's.
        var tenants = await _ask(member, 2).ConfigureAwait(false) ?? [];
        if (Array.Exists(tenants, tenant => tenant != own)) _monitor.Fairness.NoteRemoteTenant();
    }

    private TenantId[] Active(int count) => _monitor.Clients.FindTenants(_monitor.Fairness.IsActive, count);
}
