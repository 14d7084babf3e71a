using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A gray failure: a disk that is 100 times slower. No failure detector notices it, so reads must.</summary>
public sealed class GrayDiskScenarios
{
    private const int SoundMicroseconds = 300;
    private const int Reads = 1_500;

    private readonly ScriptedCluster _cluster = new();
    private readonly string _key;

    public GrayDiskScenarios()
    {
        _key = _cluster.KeyOf("A", "B", "C");
        _cluster.Send<Written>("A", _cluster.Put(_key, "v", w: 3));
        foreach (var node in _cluster.Simulation.Nodes) node.Disk.ReadMicroseconds = SoundMicroseconds;
    }

    /// <summary>The p99 read latency at most doubles at every coordinator, whichever owner has the slow disk.</summary>
    [Theory]
    [InlineData("A")]
    [InlineData("B")]
    [InlineData("C")]
    [Trait("Category", "Slow")]
    public void Slow_disk_should_at_most_double_the_read_latency(string gray)
    {
        var before = _cluster.Simulation.Nodes.ToDictionary(node => node.Name, node => P99(node.Name));
        _cluster[gray].Disk.ReadMicroseconds = 100 * SoundMicroseconds;
        foreach (var node in _cluster.Simulation.Nodes)
        {
            var with = P99(node.Name);
            Assert.True(with <= 2 * before[node.Name], $"p99 at {node.Name} was {before[node.Name]} us and is {with} us with the gray disk of {gray}");
        }

        // A node that never had to read from the slow replica need not know that it is slow.
        Assert.True(FindsSlow(gray, gray), $"{gray} does not know of its own disk");
    }

    [Fact]
    public void Recovered_disk_should_be_read_again()
    {
        _cluster["B"].Disk.ReadMicroseconds = 100 * SoundMicroseconds;
        P99("A");
        Assert.True(FindsSlow("A", "B"));
        _cluster["B"].Disk.ReadMicroseconds = SoundMicroseconds;

        for (var read = 0; FindsSlow("A", "B"); read++)
        {
            Assert.True(read < 10_000, "B is taken for slow for ever");
            _cluster.Send<Found>("A", ScriptedCluster.Get(_key));
            _cluster.Simulation.Events.After(5_000, () => { });
            _cluster.Settle();
        }
    }

    [Fact]
    public void Slow_replica_should_be_used_when_no_other_is_left()
    {
        _cluster["B"].Disk.ReadMicroseconds = 100 * SoundMicroseconds;
        P99("A");
        _cluster.Cut("A", "C");
        Assert.Equal(["v"], ScriptedCluster.ValuesOf(_cluster.Send<Found>("A", ScriptedCluster.Get(_key, r: 2))));
    }

    private long P99(string coordinator)
    {
        var took = new List<long>(Reads);
        for (var read = 0; read < Reads; read++)
        {
            var began = _cluster.Simulation.Events.Now;
            _cluster.Send<Found>(coordinator, ScriptedCluster.Get(_key));
            took.Add(_cluster.Simulation.Events.Now - began);
        }

        took.Sort();
        return took[Reads * 99 / 100];
    }

    private bool FindsSlow(string observer, string node) =>
        _cluster[observer].Coordinator.Ranking.HealthOf(_cluster[node].Id).HasFlag(ReplicaHealth.Slow);
}
