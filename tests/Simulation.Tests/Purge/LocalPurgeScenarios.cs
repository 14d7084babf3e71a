using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Purges with stray marks in a whole simulated cluster, whose coordinators, stores and schedulers are the shipped ones.</summary>
public sealed class LocalPurgeScenarios
{
    private const string Key = "key";
    private const int Interval = 1_000;

    private readonly WriteIdSource _writeIds = new(Guid.AllBitsSet);
    private Simulation _simulation = null!;

    private IReadOnlyList<SimNode> Owners => _simulation.OwnersOf(Key);

    private int Partition => _simulation.Ring.PartitionOf(Simulation.TokenOf(Key));

    /// <summary>The other members, in the order in which they become fallback nodes.</summary>
    private List<SimNode> Others =>
        [.. _simulation.Ring.FallbacksOf(Partition, _simulation.Ring.DataCenters[0]).Select(member => _simulation.NodeOf(member.ReplicaId))];

    [Fact]
    public void Purge_should_involve_only_the_owners()
    {
        Found(nodes: 6);
        var tables = Others.ConvertAll(other => other.Disk.Purges);
        SetReachable(Others[0], false);
        Put(Owners[0]);
        Delete();

        Assert.Equal(new PurgeResult(1, null), Purge());
        Assert.Equal(tables, Others.ConvertAll(other => other.Disk.Purges));
    }

    [Fact]
    public void Absent_fallback_node_should_block_the_purge_until_it_has_handed_off_its_copy()
    {
        Found(nodes: 6);
        var fallback = Others[0];
        SetReachable(Owners[2], false);
        Put(Owners[1], level: Consistency.All);
        Assert.NotNull(fallback.Disk.RowOf(Key));
        SetReachable(fallback, false);
        Restart(Owners.Take(2));
        SetReachable(Owners[2], true);
        SetReachable(fallback, false);
        Delete();

        Assert.StartsWith($"{fallback.Name} is unavailable", Purge().BlockedBy, StringComparison.Ordinal);
        AssertPurgedAfterReturnOf(fallback);
    }

    [Fact]
    public void Scheduler_should_clear_a_mark_once_the_copy_is_handed_off()
    {
        Found(nodes: 6);
        SetReachable(Owners[2], false);
        Put(Owners[0], level: Consistency.All);
        SetReachable(Owners[2], true);
        Assert.Contains(Owners, HasMarks);

        RunSchedulers(intervals: 10);
        Assert.DoesNotContain(Owners, HasMarks);

        SetReachable(Others[0], false);
        Delete();
        Assert.Equal(new PurgeResult(1, null), Purge());
    }

    [Fact]
    public void Tombstone_should_stay_while_a_fallback_coordinator_with_its_value_is_absent()
    {
        Found(nodes: 6);
        var coordinator = Others[0];
        SetReachable(coordinator, false);
        var written = Assert.IsType<Written>(Put(coordinator, level: Consistency.One));
        Delete(written.Context);

        Assert.StartsWith($"{coordinator.Name} is unavailable", Purge().HeldBackBy, StringComparison.Ordinal);
        AssertPurgedAfterReturnOf(coordinator);
    }

    [Fact]
    public void Fallback_coordinator_should_be_marked_by_the_replicas_that_it_reads()
    {
        Found(nodes: 6);
        Put(Owners[0]);
        var coordinator = Others[0];
        ClientReply? reply = null;
        coordinator.Coordinate(new Delete(Key) { WriteId = _writeIds.Next() }, remainingMilliseconds: 250, answer => reply = answer);
        _simulation.RunUntilQuiet();

        Assert.IsType<Deleted>(reply);
        Assert.Contains(Owners, owner => MarksOf(owner).Covers(coordinator.Id, purgeNumber: 0));
    }

    [Fact]
    public void Retry_mark_should_stay_until_every_member_has_reported()
    {
        Found(nodes: 6);
        var coordinator = Others[0];
        var id = _writeIds.Next();
        SetReachable(coordinator, false);
        Put(coordinator, id, Consistency.One);
        Put(Owners[0], id.AsRetry());
        Delete();
        _simulation.Wait(2 * (int)MarkRetention.Milliseconds);

        var result = Purge();
        Assert.Equal((0, $"{coordinator.Name} has not reported stray copies recently"), (result.Removed, result.HeldBackBy));
        AssertPurgedAfterReturnOf(coordinator);
    }

    [Fact]
    public void Last_write_wins_tombstone_should_need_every_report_but_not_at_once()
    {
        Found(nodes: 6);
        var rule = new ConflictRule([], ConflictPolicy.LastWriteWins);
        Use(_simulation.Ring.Document with { Epoch = _simulation.Ring.Epoch + 1, ConflictRules = [rule] });
        Put(Owners[0]);
        Delete();
        _simulation.Wait(2 * (int)ClockMonitor.ToleranceMilliseconds);
        SetReachable(Others[0], false);
        Assert.Equal(0, Purge().Removed);

        SetReachable(Others[0], true);
        SetReachable(Others[1], false);
        Assert.Equal(new PurgeResult(1, null), Purge());
    }

    [Fact]
    public void Tombstone_with_a_horizon_should_be_purged_with_one_member_absent_but_not_with_two()
    {
        Found(nodes: 10, dataCenters: 2);
        var (first, second) = (Others[0], Others[1]);
        SetReachable(first, false);
        SetReachable(second, false);
        Put(Owners[0]);
        Delete();
        Assert.Equal(0, Purge().Removed);

        SetReachable(second, true);
        SetReachable(first, false);
        Assert.Equal(new PurgeResult(1, null), Purge());

        // The absent member cannot have acknowledged a write that the horizon should have hidden.
        Assert.IsType<NotEnoughReplicas>(Put(first, level: Consistency.One));
    }

    [Fact]
    public void Former_owner_should_take_part_until_its_mark_is_cleared()
    {
        Found(nodes: 6, spares: 1);
        var before = _simulation.Ring;
        _simulation.Moves.Complete(new JoinEdit(SimMoves.CardOf(_simulation.Nodes[^1])));
        var after = _simulation.Ring;
        var moved = Enumerable.Range(0, 16)
            .SelectMany(partition => before.OwnerIdsOf(partition).Except(after.OwnerIdsOf(partition)).Select(former => (partition, former)))
            .ToList();

        Assert.NotEmpty(moved);
        Assert.All(moved, move => Assert.Contains(
            after.OwnerIdsOf(move.partition),
            owner => _simulation.NodeOf(owner).Replica.Purges.MarksOf(after.RangeOf(move.partition)).Covers(move.former, purgeNumber: 0)));

        RunSchedulers(intervals: 10);
        Assert.All(_simulation.Nodes, node => Assert.All(
            Enumerable.Range(0, 16).Where(partition => after.OwnerIdsOf(partition).Contains(node.Id)),
            partition => Assert.Empty(node.Replica.Purges.MarksOf(after.RangeOf(partition)).Holders)));
    }

    [Fact]
    public void New_owner_should_adopt_the_purge_number_of_an_empty_partition()
    {
        Found(nodes: 6);
        Put(Owners[0]);
        Delete();
        Purge();
        var owners = Owners;
        _simulation.Moves.Complete(new LeaveEdit(owners[2].Name));

        Assert.Equal(1UL, Assert.Single(Owners.Except(owners)).Replica.Purges.NumberOf(Simulation.TokenOf(Key)));
    }

    [Fact]
    public void Departed_owner_should_need_a_report_from_every_member_but_not_at_once()
    {
        Found(nodes: 7);
        var departed = Owners[2];
        _simulation.Moves.Complete(new LeaveEdit(departed.Name));
        departed.Retire();
        Put(Owners[0]);
        Delete();
        SetReachable(Others[0], false);
        Assert.Equal($"{Others[0].Name} has not reported stray copies since {departed.Name} left", Purge().BlockedBy);

        SetReachable(Others[0], true);
        SetReachable(Others[1], false);
        Assert.Equal(new PurgeResult(1, null), Purge());
    }

    [Fact]
    public void Restarted_owner_should_wait_only_for_absent_members_that_can_hold_a_key()
    {
        Found(nodes: 6);
        var (owner, absent) = (Owners[0], Others[0]);
        _simulation.ReportsOutages = true;
        absent.StopCleanly();
        Restart([owner]);
        _simulation.DetectFailures();
        _simulation.RunUntilQuiet();

        var ring = _simulation.Ring;
        Assert.Equal(1, owner.CatchUp.Unheard);
        Assert.All(Enumerable.Range(0, 16), partition =>
            Assert.Equal(ring.OwnerIdsOf(partition).Contains(absent.Id), owner.Host.IsCatchingUp(ring.StartOf(partition))));

        owner.Replica.Purges.Mark(Simulation.TokenOf(Key), new StrayMark(absent.Id, 0));
        Assert.True(owner.Host.IsCatchingUp(Simulation.TokenOf(Key)));
    }

    /// <summary>Starts a cluster, and lets its schedulers make the first survey.</summary>
    private void Found(int nodes, int dataCenters = 1, int spares = 0)
    {
        _simulation = Simulation.With(Faults.None, seed: 1, nodes, spares: spares, isModelled: false, dataCenters: dataCenters);
        RunSchedulers(intervals: 1);
    }

    private void Use(RingDocument ring)
    {
        _simulation.Ring = new Ring(ring);
        foreach (var node in _simulation.Nodes) node.TakeRing(_simulation.Ring);
        _simulation.RunUntilQuiet();
    }

    private void AssertPurgedAfterReturnOf(SimNode absent)
    {
        SetReachable(absent, true);
        AssertDeleted();
        _simulation.Wait(2 * (int)MarkRetention.Milliseconds);
        Assert.Equal(new PurgeResult(1, null), Purge());
        Assert.All(_simulation.Nodes, node => Assert.Null(node.Disk.RowOf(Key)));
    }

    private void AssertDeleted()
    {
        Assert.IsType<NotFound>(_simulation.Answer(Owners[0], new Call { Request = new Get(Key) { R = Consistency.All } }));
        _simulation.RunUntilQuiet();
    }

    private ClientReply Put(SimNode router, WriteId? id = null, Consistency level = default) =>
        Write(router, new Put(Key, "value") { WriteId = id ?? _writeIds.Next(), W = level });

    private void Delete(ReadOnlyMemory<byte> context = default) =>
        Assert.IsType<Deleted>(Write(Owners[0], new Delete(Key) { WriteId = _writeIds.Next(), Context = context }));

    private ClientReply Write(SimNode router, WriteRequest request)
    {
        var reply = _simulation.Answer(router, new Call { Request = request });
        _simulation.Wait(1_000);
        return reply;
    }

    private PurgeResult Purge()
    {
        var purge = Owners[0].Purger.Purge.RunAsync(Partition, PurgeScope.All, default);
        _simulation.RunUntil(() => purge.IsCompleted, "the purge has ended");
        return purge.GetAwaiter().GetResult();
    }

    private void RunSchedulers(int intervals)
    {
        for (var passed = 0; passed < intervals; passed++)
        {
            var passes = _simulation.Members.Select(node => node.Purger.Scheduler(Interval).RunDueAsync(node.Purger.Estimate, default)).ToList();
            _simulation.RunUntil(() => passes.TrueForAll(pass => pass.IsCompleted), "the schedulers have finished");
            Assert.All(passes, pass => Assert.Null(pass.Exception));
            _simulation.Wait(Interval);
        }
    }

    private StrayMarks MarksOf(SimNode node) => node.Replica.Purges.MarksOf(_simulation.Ring.RangeOf(Partition));

    private bool HasMarks(SimNode node) => !MarksOf(node).Holders.IsEmpty;

    private static void Restart(IEnumerable<SimNode> nodes)
    {
        foreach (var node in nodes)
        {
            node.StopCleanly();
            node.Start();
        }
    }

    private void SetReachable(SimNode node, bool isReachable)
    {
        SiteLayout.SetReachable(_simulation, other => other == node, isReachable);
        _simulation.Wait(1_000);
    }
}
