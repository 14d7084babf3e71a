using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

public sealed class DiskSpaceTests(ITestOutputHelper output)
{
    private readonly ScriptedCluster _cluster = new();

    [Fact]
    [Trait("Category", "Slow")]
    public void Every_seed_should_satisfy_the_model() => Seeds.Run(output, "space", 15, Simulation.RunFilling, "DiskFull");

    [Fact]
    public void Quorum_without_space_should_reject_growth_and_write_nothing()
    {
        _cluster.Send<Written>("A", _cluster.Put("old", new string('a', 1_000), w: 3));
        SetLevel(SpaceLevel.Low, "B", "C");

        Assert.Equal("B, C", _cluster.Send<DiskFull>("A", _cluster.Put("new", "value")).Nodes);
        _cluster.Send<DiskFull>("A", _cluster.Put("old", new string('b', 1_001)));
        _cluster.Send<Written>("A", _cluster.Put("old", new string('c', 1_000)));
        _cluster.Settle();
        Assert.Empty(_cluster.HoldersOf("new"));

        SetLevel(SpaceLevel.Critical, "A", "B", "C");
        _cluster.Send<DiskFull>("A", _cluster.Put("old", new string('d', 1_000)));
        _cluster.Send<Written>("A", _cluster.Put("old", new string('e', 999)));
        _cluster.Send<Deleted>("A", _cluster.Delete("old"));

        SetLevel(SpaceLevel.Normal, "A", "B");
        _cluster.Send<Written>("A", _cluster.Put("new", "value"));
    }

    [Fact]
    public void One_full_owner_should_get_its_writes_as_hints_when_it_has_space()
    {
        var key = _cluster.KeyOf("A", "B", "C");
        SetLevel(SpaceLevel.Critical, "A");

        _cluster.Send<Written>("A", _cluster.Put(key, "value"));
        _cluster.Settle();
        Assert.Equal(["B", "C"], _cluster.HoldersOf(key));

        SetLevel(SpaceLevel.Normal, "A");
        _cluster.HandOver();
        Assert.Equal(["A", "B", "C"], _cluster.HoldersOf(key));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(2, false)]
    [InlineData(2, true)]
    public void Full_owner_should_receive_its_deletes_and_keep_lagging_by_the_values(int dataCenters, bool areRanges)
    {
        var cluster = new ScriptedCluster(3 * dataCenters, dataCenters);
        var (simulation, writer) = (cluster.Simulation, cluster["A"]);
        var full = simulation.Nodes.Last(node => node != writer && (dataCenters == 1 || node.DataCenter != writer.DataCenter));
        simulation.HasMerkleTrees = areRanges;
        foreach (var node in simulation.Nodes)
        {
            cluster.TakeDown(node.Name);
            cluster.BringBack(node.Name);
        }

        var (deleted, added) = (KeysOf(full, "keyOld"), KeysOf(full, "keyNew"));
        foreach (var key in deleted) cluster.Send<Written>("A", cluster.Put(key, "old"));
        cluster.Settle();
        if (areRanges) simulation.HintLimitBytes = 0;
        cluster.TakeDown(full.Name);
        foreach (var key in added) cluster.Send<Written>("A", cluster.Put(key, "new"));
        foreach (var key in deleted) cluster.Send<Deleted>("A", cluster.Delete(key));
        cluster.Settle();
        cluster.BringBack(full.Name);
        full.Space.Set(full.Id, SpaceLevel.Critical);

        simulation.HandsOver = true;
        foreach (var node in simulation.Nodes) node.LookAfterHints();
        simulation.RunUntil(
            () => deleted.TrueForAll(key => full.Disk.RowOf(key)!.Record.Siblings is [{ IsTombstone: true }]), "the deletes arrive");
        Assert.All(added, key => Assert.Null(full.Disk.RowOf(key)));
        Assert.Contains(simulation.Nodes, node => node.Replica.Hints.PendingSince(full.Id) is not null);

        full.Space.Set(full.Id, SpaceLevel.Normal);
        cluster.HandOver();
        Assert.All(added, key => Assert.NotNull(full.Disk.RowOf(key)));
        Assert.All(simulation.Nodes, node => Assert.Empty(node.Replica.Hints.Targets));

        List<string> KeysOf(SimNode owner, string prefix) =>
            [.. Enumerable.Range(0, 40).Select(number => prefix + number).Where(key => simulation.OwnersOf(key).Contains(owner))];
    }

    [Fact]
    public void Fullest_owner_should_leave_an_overwrite_to_the_others()
    {
        var key = _cluster.KeyOf("A", "B", "C");
        _cluster.Send<Written>("A", _cluster.Put(key, new string('a', 1_000), w: 3));
        SetLevel(SpaceLevel.Critical, "A");
        SetLevel(SpaceLevel.Low, "B", "C");

        _cluster.Send<Written>("A", _cluster.Put(key, new string('b', 1_000)));
        _cluster.Send<DiskFull>("A", _cluster.Put(key, new string('c', 1_001)));
    }

    [Fact]
    public void Unreachable_owner_should_not_count_as_having_space_for_a_strong_key()
    {
        var (space, majority) = (_cluster["A"].Space, _cluster.Simulation.Ring.MajorityOf(0));
        SetLevel(SpaceLevel.Critical, "A");
        Assert.Equal(SpaceLevel.Normal, space.LevelOfReachable(majority));

        _cluster["A"].Believe(_cluster["B"], isReachable: false);

        Assert.Equal(SpaceLevel.Critical, space.LevelOfReachable(majority));
    }

    private void SetLevel(SpaceLevel level, params string[] names)
    {
        foreach (var node in _cluster.Simulation.Nodes)
        {
            foreach (var name in names) node.Space.Set(_cluster[name].Id, level);
        }
    }
}
