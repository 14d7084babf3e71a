using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A scripted cluster with two data centers of three replicas each, and one key. Only what clients observe is checked.</summary>
internal sealed class TwoSites
{
    public const string Key = "key";

    public TwoSites(ConflictPolicy policy = ConflictPolicy.Siblings, int nodesPerSite = 3)
    {
        Simulation = Simulation.With(Faults.None, seed: 1, nodes: 2 * nodesPerSite, isModelled: false, dataCenters: 2);
        var document = Simulation.Ring.Document;
        Simulation.Ring = new Ring(RuleChange.Marked(document with { Epoch = 2, ConflictRules = [new ConflictRule([], policy)] }));
        foreach (var node in Simulation.Nodes) node.TakeRing(Simulation.Ring);
        Simulation.RunUntilQuiet();
        East = [.. Simulation.OwnersOf(Key).Where(owner => owner.DataCenter == "dc1")];
        West = [.. Simulation.OwnersOf(Key).Where(owner => owner.DataCenter == "dc2")];
    }

    public Simulation Simulation { get; }

    /// <summary>The key's owners in the first data center, in order of preference.</summary>
    public IReadOnlyList<SimNode> East { get; }

    public IReadOnlyList<SimNode> West { get; }

    public void CutLink() => SiteLayout.SetReachable(Simulation, node => node.DataCenter == "dc1", isReachable: false);

    public void HealLink() => SiteLayout.SetReachable(Simulation, node => node.DataCenter == "dc1", isReachable: true);

    public void Crash(params IEnumerable<SimNode> nodes)
    {
        foreach (var node in nodes) node.Crash();
        Simulation.DetectFailures();
    }

    public WriteId NextId() => new(Simulation.Chance.Guid(), 1);

    /// <summary>Sends a request, and lets its replication finish.</summary>
    public ClientReply Send(SimNode router, ClientRequest request)
    {
        var reply = Simulation.Answer(router, new Call { Request = request });
        Simulation.Wait(50);
        return reply;
    }

    /// <summary>The values that all owners together hold.</summary>
    public IEnumerable<string> ReadAll()
    {
        var reply = Send(East[0], new Get(Key) { R = Consistency.All, IsStrict = true });
        return reply is NotFound ? [] : ScriptedCluster.ValuesOf(Assert.IsType<Found>(reply));
    }
}
