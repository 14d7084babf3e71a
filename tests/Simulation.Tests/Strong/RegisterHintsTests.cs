using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class RegisterHintsTests
{
    private const string Key = StrongCluster.Key;

    private readonly StrongCluster _cluster = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Returning_replica_should_get_the_strong_writes_that_it_missed(bool isKnownDown)
    {
        var (coordinator, absent) = (_cluster.Owners[0], _cluster.Owners[2]);
        absent.Crash();
        coordinator.Believe(absent, isReachable: !isKnownDown);
        _cluster.Send<Written>(_cluster.StampedPut("missed"));
        _cluster.Simulation.RunUntil(() => coordinator.Disk.IsHinted(absent.Id, Key), "a hint was stored");

        absent.Start();
        coordinator.Believe(absent, isReachable: true);
        _cluster.Simulation.RunUntilQuiet();

        Assert.Equal(coordinator.Disk.RowOf(Key)!.Value, absent.Disk.RowOf(Key)!.Value);
        Assert.Empty(coordinator.Disk.Hints);
    }

    [Fact]
    public void Healthy_cluster_should_store_no_hints()
    {
        _cluster.Simulation.HandsOver = false;
        _cluster.Send<Written>(_cluster.StampedPut("value"));
        _cluster.Simulation.RunUntilQuiet();
        Assert.All(_cluster.Owners, owner => Assert.Empty(owner.Disk.Hints));
    }
}
