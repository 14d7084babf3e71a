using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A large simulated cluster with racks and spares, whose nodes notice failures after a short delay.</summary>
internal sealed class MonthCluster
{
    private const int DetectionMicroseconds = 20_000;

    public MonthCluster(MonthShape shape, int seed, bool isTraced)
    {
        Simulation = Simulation.With(
            Faults.None, seed, shape.Nodes, isTraced: isTraced, spares: shape.Spares, isModelled: false, partitions: shape.Partitions,
            dataCenters: MonthShape.DataCenters, lanes: new LaneSettings());
        Simulation.Network.WanMicroseconds = 5_000;
        Simulation.RequiresThirdCopies = true;

        var first = Simulation.Ring.Document;
        var members = first.Members.Select(member => member with { Rack = RackOf(Simulation.NodeOf(member.ReplicaId)) }).ToList();
        var owners = ClaimPlanner.Claim(members, shape.Partitions, first.DataCenters);
        Simulation.Ring = new Ring(first with
        {
            Epoch = 2,
            Members = [.. members],
            Partitions = [.. owners.Select(list => new Partition(list, 2))],
            PartitionSizing = PartitionSizing.Pinned,
        });
        foreach (var node in Simulation.Nodes) node.TakeRing(Simulation.Ring);
    }

    public Simulation Simulation { get; }

    public Chance Chance => Simulation.Chance;

    public Ring Ring => Simulation.Ring;

    /// <summary>In virtual milliseconds.</summary>
    public long Now => Simulation.Events.Now / 1_000;

    public IReadOnlyList<SimNode> RunningMembers => [.. Simulation.Members.Where(node => node.IsUp)];

    public IReadOnlyList<SimNode> Spares => [.. Simulation.Nodes.Where(node => node.IsUp && Ring.StateOf(node.Id) is null)];

    public MemberCard CardOf(SimNode node) => SimMoves.CardOf(node) with { Rack = RackOf(node) };

    public void After(long milliseconds, Action action) => Simulation.Events.After(milliseconds * 1_000, action);

    /// <summary>Runs an action periodically, until the run ends.</summary>
    public void Every(int milliseconds, Action action) => After(milliseconds, () =>
    {
        action();
        Every(milliseconds, action);
    });

    /// <summary>Ends a node's process by one of its methods.</summary>
    public void Stop(SimNode node, Action end)
    {
        end();
        Simulation.Events.After(DetectionMicroseconds, () => Detect(node));
    }

    public void Start(SimNode node)
    {
        foreach (var other in Simulation.Nodes) node.Believe(other, other.IsUp);
        node.Start();
        node.TakeRing(Ring);
        Detect(node);
    }

    private void Detect(SimNode node)
    {
        foreach (var other in Simulation.Nodes) other.Believe(node, node.IsUp);
    }

    private string RackOf(SimNode node) => $"rack{Simulation.Nodes.IndexOf(node) / MonthShape.DataCenters % MonthShape.Racks}";
}
