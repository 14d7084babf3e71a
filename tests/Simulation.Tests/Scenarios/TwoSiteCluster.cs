using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Two data centers of three nodes, and a shipped client whose home is the second. All durations are in virtual time.</summary>
/// <remarks>The client reaches both without delay, so its reads can overtake the replication of its writes.</remarks>
internal sealed class TwoSiteCluster
{
    public const string Remote = "dc1";
    public const string Home = "dc2";

    private int _writes;

    public TwoSiteCluster(int seed = 1, bool disablesFailover = false)
    {
        Simulation = Simulation.With(Faults.None, seed, nodes: 6, isModelled: false, dataCenters: 2);
        Simulation.Network.WanMicroseconds = Simulation.Chance.Between(20_000, 60_000);
        Client = new ShippedClient(Simulation, new AkkaKvOptions { DataCenter = Home, DisableDataCenterFailover = disablesFailover });
        MeasureLag();
        Simulation.Wait(200);
    }

    public Simulation Simulation { get; }

    public ShippedClient Client { get; }

    public string? Current => Client.DataCenter?.Current;

    public SimNode[] NodesIn(string dataCenter) => [.. Simulation.Nodes.Where(node => node.DataCenter == dataCenter)];

    public void Crash(params SimNode[] nodes)
    {
        foreach (var node in nodes) node.Crash();
        UpdateReachability();
    }

    public void StopCleanly(params SimNode[] nodes)
    {
        foreach (var node in nodes) node.StopCleanly();
        UpdateReachability();
    }

    public void Start(params SimNode[] nodes)
    {
        foreach (var node in nodes) node.Start();
        UpdateReachability();
    }

    public void CutWan()
    {
        foreach (var from in Simulation.Nodes)
        {
            foreach (var to in Simulation.Nodes.Where(node => node.DataCenter != from.DataCenter)) Simulation.Network.Cut(from, to);
        }

        UpdateReachability();
    }

    public void ResumeHandoff()
    {
        Simulation.HandsOver = true;
        foreach (var node in Simulation.Nodes.Where(node => node.IsUp)) node.LookAfterHints();
    }

    public ClientReply Send(ClientRequest request)
    {
        ClientReply? response = null;
        Client.Send(request, reply => response = reply);
        Simulation.RunUntil(() => response is not null, "the client received a response");
        return response!;
    }

    /// <summary>Writes new keys for a while. Every request must succeed, and every read must find its key.</summary>
    public void WriteAndRead(int milliseconds)
    {
        var first = _writes;
        var end = Simulation.Events.Now + (milliseconds * 1_000L);
        while (Simulation.Events.Now < end)
        {
            var key = $"key{_writes++}";
            Assert.IsType<Written>(Send(new Put(key, "v")));
            Simulation.Wait(15);
            Assert.IsType<Found>(Send(new Get(key)));
            Assert.IsType<Found>(Send(new Get($"key{first}")));
        }
    }

    public void AssertAllWritesAreReadable() =>
        Assert.All(Enumerable.Range(0, _writes), number => Assert.IsType<Found>(Send(new Get($"key{number}"))));

    private void UpdateReachability()
    {
        foreach (var node in Simulation.Nodes)
        {
            foreach (var other in Simulation.Nodes) node.Believe(other, other.IsUp && !Simulation.Network.IsCut(node, other));
        }
    }

    private void MeasureLag()
    {
        foreach (var node in Simulation.Nodes.Where(node => node is { IsUp: true, IsPaused: false })) node.MeasureLag();
        Simulation.Events.After(250_000, MeasureLag);
    }
}
