using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Three simulated nodes with real routers, coordinators and stores, for scripted scenarios. All keys start out strong.</summary>
internal sealed class StrongCluster
{
    public const string Key = "key";

    public StrongCluster(int seed = 1, int spares = 0)
    {
        Simulation = Simulation.With(Faults.None, seed, nodes: 3, spares: spares, isModelled: false);
        Owners = [.. Simulation.OwnersOf(Key)];
        Stamps = new WriteIdSource(Simulation.Chance.Guid()) { Time = new NodeClock(Simulation.Events) };
        SetRule(ConflictPolicy.Strong);
    }

    public Simulation Simulation { get; }

    /// <summary>The owners of <see cref="Key"/>, in order of preference.</summary>
    public IReadOnlyList<SimNode> Owners { get; }

    public WriteIdSource Stamps { get; }

    /// <summary>Changes the rule at all nodes in one step, so the owners are not compared first.</summary>
    public void SetRule(ConflictPolicy policy)
    {
        Simulation.RunUntilQuiet();
        var ring = Simulation.Ring.Document;
        Simulation.Moves.Decide(RuleChange.Marked(ring with
        {
            Epoch = ring.Epoch + 1,
            ConflictRules = [new ConflictRule([], policy)],
            Partitions = [.. ring.Partitions.Select(partition => partition with { ChangedInEpoch = ring.Epoch + 1 })],
        }));
        foreach (var node in Owners) node.TakeRing(Simulation.Ring);
        Simulation.RunUntilQuiet();
    }

    /// <summary>Sends a request to an owner, and waits for a response of the expected type.</summary>
    public T Send<T>(ClientRequest request, int owner = 0) =>
        Assert.IsType<T>(Simulation.Answer(Owners[owner], new Call { Request = request }));

    /// <summary>Retries a write at the second owner.</summary>
    public T Retry<T>(WriteRequest write) => Send<T>(write with { WriteId = write.WriteId!.Value.AsRetry() }, owner: 1);

    public Put StampedPut(string value) => new(Key, value) { WriteId = Stamps.NextStamp() };

    public string Read(int owner = 0) => Assert.Single(ScriptedCluster.ValuesOf(Send<Found>(new Get(Key), owner)));
}
