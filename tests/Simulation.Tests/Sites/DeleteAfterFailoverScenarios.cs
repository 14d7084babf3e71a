using AkkaKv.Protocol;
using static AkkaKv.Simulation.Tests.TwoSites;

namespace AkkaKv.Simulation.Tests;

/// <summary>East acknowledges a write that does not reach west, and the client continues in west.</summary>
public sealed class DeleteAfterFailoverScenarios
{
    private const int FailoverMilliseconds = 2_000;

    private TwoSites _sites = new();

    private SimNode East => _sites.East[0];

    private SimNode West => _sites.West[0];

    [Theory]
    [InlineData(ConflictPolicy.Siblings, false)]
    [InlineData(ConflictPolicy.Siblings, true)]
    [InlineData(ConflictPolicy.KeepConcurrent, false)]
    [InlineData(ConflictPolicy.LastWriteWins, false)]
    [InlineData(ConflictPolicy.LastWriteWins, true)]
    internal void Delete_should_remove_the_unreplicated_write(ConflictPolicy policy, bool hasOlderValue)
    {
        _sites = new TwoSites(policy);
        if (hasOlderValue) Write(East, new Put(Key, "older"));
        FailOver();

        Write(West, new Delete(Key));

        Assert.Empty(HealAndRead());
    }

    [Fact]
    public void Deleted_write_should_not_return_beside_a_new_value()
    {
        FailOver();
        Write(West, new Delete(Key));

        Write(West, new Put(Key, "new") { Condition = new(WriteConditionKind.DoesNotExist), W = Consistency.LocalQuorum });

        Assert.Equal(["new"], HealAndRead());
    }

    [Fact]
    public void Put_should_leave_the_unreplicated_write_as_a_sibling()
    {
        FailOver();

        Write(West, new Put(Key, "new"));

        Assert.Equal(["new", "unreplicated"], HealAndRead());
    }

    [Fact]
    public void Delete_with_a_context_should_remove_only_what_it_has_seen()
    {
        var older = Write(East, new Put(Key, "older"));
        FailOver();

        Write(West, new Delete(Key) { Context = older.Context });

        Assert.Equal(["(deleted)", "unreplicated"], HealAndRead());
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(-600, 0)]
    [InlineData(0, 600)]
    public void Later_write_in_the_other_data_center_should_survive(int writerLeadSeconds, int deleterLeadSeconds)
    {
        foreach (var node in _sites.Simulation.Nodes) Write(node, new Put(Key, "older") { W = Consistency.All });
        FailOver();
        East.Time.Lead = TimeSpan.FromSeconds(writerLeadSeconds);
        West.Time.Lead = TimeSpan.FromSeconds(deleterLeadSeconds);
        Write(West, new Delete(Key));

        Write(East, new Put(Key, "later"));

        Assert.Equal(["(deleted)", "later"], HealAndRead());
    }

    [Fact]
    public void Write_after_a_correction_of_all_clocks_should_survive()
    {
        foreach (var node in _sites.Simulation.Nodes) node.Time.Lead = TimeSpan.FromMinutes(10);
        FailOver();
        Write(West, new Delete(Key));
        foreach (var node in _sites.Simulation.Nodes) node.Time.Lead = TimeSpan.Zero;
        _sites.Simulation.Wait(FailoverMilliseconds);

        Write(East, new Put(Key, "later"));

        Assert.Equal(["(deleted)", "later"], HealAndRead());
    }

    [Fact]
    public void Write_that_is_retried_after_the_delete_should_survive()
    {
        var id = _sites.NextId();
        FailOver(id);
        Write(West, new Delete(Key));

        Write(West, new Put(Key, "unreplicated") { WriteId = id.AsRetry() });

        Assert.Equal(["unreplicated"], HealAndRead());
    }

    [Fact]
    public void Late_attempt_of_the_delete_should_not_remove_a_later_write()
    {
        var id = _sites.NextId();
        FailOver();
        Write(West, new Delete(Key) { WriteId = id.AsRetry() });
        Write(West, new Put(Key, "later"));
        _sites.Simulation.Wait(FailoverMilliseconds);

        Write(East, new Delete(Key) { WriteId = id });

        Assert.Equal(["later"], HealAndRead());
    }

    [Fact]
    public void Repeated_deletes_should_leave_one_horizon_for_each_coordinator()
    {
        for (var round = 0; round < 10; round++)
        {
            Write(East, new Delete(Key));
            Write(West, new Delete(Key));
        }

        Assert.All(_sites.Simulation.OwnersOf(Key), owner => Assert.Equal(2, owner.Disk.RowOf(Key)!.Record.SupersededCopies.Length));
    }

    [Fact]
    public async Task Purge_should_keep_a_horizon_only_while_it_hides_a_version()
    {
        var purge = new SimPurge(_sites.Simulation);
        FailOver();
        Write(West, new Delete(Key));
        Write(West, new Put(Key, "new"));
        HealAndRead();

        _sites.Simulation.Wait((int)MarkRetention.Milliseconds);
        await purge.RunAsync();
        Assert.Equal(["new"], _sites.ReadAll());

        Write(East, new Put(Key, "newer"));
        _sites.Simulation.Wait((int)MarkRetention.Milliseconds);
        await purge.RunAsync();
        Assert.Empty(East.Disk.RowOf(Key)!.Record.SupersededCopies);
    }

    [Fact]
    public async Task Purge_should_remove_the_tombstone_with_the_version_that_it_hides()
    {
        FailOver();
        Write(West, new Delete(Key));
        HealAndRead();

        await new SimPurge(_sites.Simulation).RunAsync();

        Assert.All(_sites.Simulation.Nodes, node => Assert.Null(node.Disk.RowOf(Key)));
    }

    private void FailOver(WriteId? id = null)
    {
        _sites.CutLink();
        Write(East, new Put(Key, "unreplicated") { WriteId = id });
        _sites.Simulation.Wait(FailoverMilliseconds);
    }

    private WriteDone Write(SimNode router, WriteRequest write) => Assert.IsAssignableFrom<WriteDone>(_sites.Send(router, write));

    private List<string> HealAndRead()
    {
        _sites.HealLink();
        return [.. _sites.ReadAll()];
    }
}
