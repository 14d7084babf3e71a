namespace AkkaKv.Node.Tests;

/// <summary>Fills each node's admission limit on behalf of other tenants, so that requests wait however fast the machine is.</summary>
internal sealed class NodeOverload : IDisposable
{
    private const int Requests = 100_000;

    private readonly List<Admission> _filled = [];

    public static async Task<NodeOverload> BeginAsync(TestCluster cluster)
    {
        var overload = new NodeOverload();
        foreach (var traffic in cluster.Nodes.Select(node => node.Running.Parts.Traffic))
        {
            for (var count = 0; count < Requests; count++) traffic.Admission.TryEnter(isExempt: true);
            overload._filled.Add(traffic.Admission);
            await Eventually.HoldsAsync(() => DelaysNewTenant(traffic.Monitor), "the node delays requests");
        }

        return overload;
    }

    /// <summary>Ends the overload as soon as a user or an address has waiting requests on each of these nodes.</summary>
    public async Task EndOnceWaitingAsync(string tenant, params TestNode[] nodes)
    {
        await Eventually.HoldsAsync(() => nodes.Count(IsWaitingOn) == nodes.Length, $"the requests of {tenant} wait");
        Dispose();

        bool IsWaitingOn(TestNode node)
        {
            var monitor = node.Running.Parts.Traffic.Monitor;
            return DelaysNewTenant(monitor)
                && monitor.Clients.FindTenants(share => share.WaitingCost > 0, int.MaxValue).Any(id => (id.User ?? id.Address) == tenant);
        }
    }

    public void Dispose()
    {
        foreach (var admission in _filled) admission.Leave(Requests);
        _filled.Clear();
    }

    /// <summary>The new tenant then counts as active, which keeps the node shared.</summary>
    private static bool DelaysNewTenant(RequestMonitor monitor) => !monitor.Fairness.MayEnter(new FairShare(), monitor.Time.GetTimestamp());
}
