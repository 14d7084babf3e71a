using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Writes of strong keys without a cached promise. All keys are in one partition, whose first owner holds its promise.</summary>
public sealed class ColdKeyTests
{
    private static readonly Token Token = Simulation.TokenOf(StrongCluster.Key);

    private readonly StrongCluster _cluster = new(spares: 1);
    private int _lastKey;

    public ColdKeyTests() => Write(NewKey());

    private Simulation Simulation => _cluster.Simulation;

    private SimNode First => _cluster.Owners[0];

    private RegisterCoordinator Registers => First.Coordinator.Registers;

    [Fact]
    public void New_cached_and_evicted_keys_should_take_one_synced_round()
    {
        var key = NewKey();
        Assert.Equal(("RegisterQuery RegisterAccept", 1, "1"), Write(key));
        Assert.Equal(("RegisterAccept", 1, "2"), Write(key));
        Evict(key);
        Assert.Equal(("RegisterQuery RegisterAccept", 1, "3"), Write(key));
    }

    [Fact]
    public void Key_that_another_process_wrote_last_should_be_prepared_once()
    {
        var key = NewKey();
        Write(key);
        RestartFirstOwner();
        Assert.Equal(("RegisterQuery RegisterPrepare RegisterAccept", 2, "2"), Write(key));
        Evict(key);
        Assert.Equal(("RegisterQuery RegisterAccept", 1, "3"), Write(key));
    }

    [Fact]
    public void Restarted_process_should_obtain_a_higher_partition_promise()
    {
        RestartFirstOwner();
        Assert.Equal(2, Write(NewKey()).Syncs);
        Assert.All(_cluster.Owners, owner => Assert.Equal(2ul, owner.Replica.Purges.FloorOf(Token).Round));
        Assert.Equal(1, Write(NewKey()).Syncs);
    }

    [Fact]
    public void Restarted_coordinator_should_not_use_the_partition_promises_of_its_predecessor()
    {
        var shared = Registers.Environment.PartitionPromises!;
        Assert.Equal(1ul, shared.RoundOf(Token));
        _ = new RegisterCoordinator(Registers.Environment, First.Coordinator, First.Ring);
        Assert.Equal(0ul, shared.RoundOf(Token));
    }

    [Fact]
    public void New_key_should_need_only_a_majority()
    {
        _cluster.Owners[2].Pause();
        Assert.Equal(("RegisterQuery RegisterAccept", 1, "1"), Write(NewKey()));
    }

    [Fact]
    public void Partition_promise_should_need_every_owner()
    {
        RestartFirstOwner();
        _cluster.Owners[2].Pause();
        Assert.Contains(nameof(PartitionPrepare), Write(NewKey()).Requests, StringComparison.Ordinal);
        Assert.Equal(0ul, Registers.Environment.PartitionPromises!.RoundOf(Token));
        Assert.Equal(2, Write(NewKey()).Syncs);
    }

    [Fact]
    public void New_keys_should_continue_above_the_floor_of_a_purge()
    {
        foreach (var owner in _cluster.Owners) owner.Replica.Purges.RaiseFloor(Token, new RegisterFloor(Round: 9, Stamp: 1, Revision: 40));
        Assert.Equal(("RegisterQuery PartitionPrepare RegisterPrepare RegisterAccept", 2, "41"), Write(NewKey()));
        Assert.Equal(("RegisterQuery RegisterAccept", 1, "41"), Write(NewKey()));
    }

    [Fact]
    public void Partition_promise_should_be_renewed_when_failed_proposals_are_forgotten()
    {
        for (var number = 0; number <= FailedProposals.Limit; number++)
            Registers.ImplicitPromises!.Failed.Add(RowKey.Of(BitConverter.GetBytes(number)), new Ballot(1, RegisterFloor.Proposer));
        Assert.Equal(2, Write(NewKey()).Syncs);
        Assert.Equal(1, Write(NewKey()).Syncs);
    }

    [Fact]
    public void New_owner_should_inherit_the_floor_and_the_keys_below_it()
    {
        var key = NewKey();
        Write(key);
        RestartFirstOwner();
        Write(NewKey());
        var (spare, written) = (Simulation.Nodes[^1], RegisterCodec.BallotsOf(First.Disk.RowOf(key)!.Value).Accepted);
        Simulation.Moves.Complete(new ReplaceEdit(_cluster.Owners[2].Id, SimMoves.CardOf(spare), IsLost: false));

        Assert.Equal(First.Replica.Purges.FloorOf(Token), spare.Replica.Purges.FloorOf(Token));
        Assert.True(written < spare.Replica.Purges.FloorOf(Token).Promised);
        Assert.Equal(written, RegisterCodec.BallotsOf(spare.Disk.RowOf(key)!.Value).Accepted);
    }

    [Fact]
    public void Unverified_disk_should_neither_make_nor_show_a_promise()
    {
        var identity = new IdentityCheck(First.Time, isNeeded: true, patience: TimeSpan.Zero);
        identity.Use([_cluster.Owners[1].Id, _cluster.Owners[2].Id]);
        identity.Confirmed(_cluster.Owners[1].Id);
        var gate = new ReplicaGate(identity, []);
        Assert.Null(gate.WhyNot(new ReplicaRead("ordinary"u8.ToArray())));
        Assert.Equal(RefusalReason.Unconfirmed, gate.WhyNot(new PartitionPrepare(0, 9, Round: 1))?.Reason);
        Assert.Equal(RefusalReason.Unconfirmed, gate.WhyNot(new RegisterQuery("key"u8.ToArray()))?.Reason);
    }

    /// <summary>A proposer therefore needs no knowledge of partition promises, which earlier releases lack.</summary>
    [Fact]
    public void Every_ballot_that_can_be_prepared_should_preempt_the_first_ballot_of_a_key()
    {
        var key = NewKey();
        Write(key);
        var first = RegisterCodec.BallotsOf(First.Disk.RowOf(key)!.Value).Accepted;
        var missed = RegisterRecord.Of(null, First.Replica.Purges.FloorOf(Token));
        Assert.Null(missed.Promise(new Ballot(first.Round, ProposerIds.Of(ulong.MaxValue).Preparing)));
        var promised = missed.Promise(new Ballot(first.Round + 1, Proposer: 1))!.Promised;
        Assert.True(RegisterCodec.CounterOf(promised) > RegisterCodec.CounterOf(first));
    }

    [Fact]
    public void Copy_of_a_new_key_should_keep_the_promise_to_its_creator_but_not_a_later_one()
    {
        var key = NewKey();
        Write(key);
        var created = RegisterCodec.Decode(First.Disk.RowOf(key)!.Value);
        var prepared = created.Promise(new Ballot(created.Promised.Round, Proposer: ulong.MaxValue - 2))!;
        Assert.Equal(Registers.Ids.Creating, created.AsCopy.Promised.Proposer);
        Assert.False(prepared.HasSuccessorPromise);
        Assert.Equal(RegisterRecord.Next(created.Accepted), prepared.AsCopy.Promised);
    }

    [Fact]
    public void Partition_promise_should_be_renewed_when_a_key_of_its_round_is_purged_as_an_ordinary_key()
    {
        var key = NewKey();
        Write(key);
        var floor = RegisterInheritance.FloorOf(RecordCodec.Decode(First.Disk.RowOf(key)!.Value));
        foreach (var owner in _cluster.Owners) owner.Replica.Purges.RaiseFloor(Token, floor);
        Assert.Equal(2, Write(NewKey()).Syncs);
        Assert.Equal(1, Write(NewKey()).Syncs);
    }

    private string NewKey()
    {
        while (true)
        {
            var key = $"key {++_lastKey}";
            if (Simulation.Ring.PartitionOf(Simulation.TokenOf(key)) == Simulation.Ring.PartitionOf(Token)) return key;
        }
    }

    private void Evict(string key) => Assert.NotNull(Registers.Promises.Take(RowKey.Of(Encoding.UTF8.GetBytes(key))));

    private void RestartFirstOwner()
    {
        First.Crash();
        First.Start();
        Simulation.RunUntilQuiet();
    }

    /// <summary>Returns the requests that the second owner received, how often it synced the row, and the new revision.</summary>
    private (string Requests, int Syncs, string Revision) Write(string key)
    {
        var (second, requests, syncs) = (_cluster.Owners[1], new List<string>(), 0);
        second.Disk.OnPersisted = (_, _) => syncs++;
        Simulation.Network.Drops = (_, to, message) =>
        {
            if (to == second && message is RegisterRequest or PartitionPrepare) requests.Add(message.GetType().Name);
            return false;
        };
        var written = _cluster.Send<Written>(new Put(key, "value") { WriteId = _cluster.Stamps.NextStamp() });
        Simulation.Wait(50);
        return (string.Join(' ', requests), syncs, written.Version);
    }
}
