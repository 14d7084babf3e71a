using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class SiblingCostTests
{
    private const string Key = "each-cart";

    private readonly ScriptedCluster _cluster = new();

    [Fact]
    public void Write_should_send_only_its_own_value()
    {
        var largest = 0;
        _cluster.Network.Drops = (_, _, message) =>
        {
            if (message is ReplicaStore store) largest = Math.Max(largest, store.Record.Length);
            return false;
        };

        for (var writer = 0; writer < 20; writer++) _cluster.Send<Written>("A", _cluster.Put(Key, ValueOf(writer), w: 3));

        Assert.InRange(largest, 8_000, 10_000);
        Assert.Equal(Enumerable.Range(0, 20).Select(ValueOf), _cluster.ReadAll("C", Key));
    }

    [Fact]
    public void Replica_that_missed_a_sibling_should_get_the_whole_record()
    {
        _cluster.Send<Written>("A", _cluster.Put(Key, ValueOf(0), w: 3));
        _cluster.CutOff("C");
        _cluster.Send<Written>("A", _cluster.Put(Key, ValueOf(1)));
        _cluster.Heal();

        _cluster.Send<Written>("A", _cluster.Put(Key, ValueOf(2), w: 3));

        Assert.Equal([8_000, 8_000, 8_000], _cluster["C"].Disk.RowOf(Key)!.Record.Siblings.Select(sibling => sibling.Value.Length));
    }

    private static string ValueOf(int writer) => new((char)('a' + writer), 8_000);
}
