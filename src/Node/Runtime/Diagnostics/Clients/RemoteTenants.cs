using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Tells a node whose own tenants need no protection that other members serve different ones.</summary>
/// <remarks>All nodes share the replicas, so a flood through one node also delays the clients of the others.</remarks>
internal sealed class RemoteTenants
{
    /// <summary>A larger cluster is sampled.</summary>
    private const int AskedMembers = 12;

    /// <summary>A node with more tenants assumes that the other members serve the same ones.</summary>
    private const int ComparedTenants = 32;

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
        var own = Active(ComparedTenants + 1);
        if (_node.Ring is not { } ring || own.Length is 0 or > ComparedTenants) return Task.CompletedTask;
        var others = ring.Members.Where(member => member.ReplicaId != _node.Self).Shuffle().Take(AskedMembers);
        return Task.WhenAll(others.Select(member => CompareAsync(member, own)));
    });

    private async Task CompareAsync(RingMember member, TenantId[] own)
    {
        // If the member has more tenants than this node, at least one of them differs.
        var tenants = await _ask(member, own.Length + 1).ConfigureAwait(false) ?? [];
        if (tenants.Except(own).Any()) _monitor.Fairness.NoteRemoteTenant();
    }

    private TenantId[] Active(int count) => _monitor.Clients.FindTenants(_monitor.Fairness.IsActive, count);
}
