using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Strong keys in a store with a disk, alongside requests that are unaware of them.</summary>
public sealed class StrongStoreTests : IRateLimiter
{
    private static readonly ReadOnlyMemory<byte> Key = "key"u8.ToArray();

    private readonly ScriptedCluster _cluster = new();
    private readonly List<ReplicaReply> _replies = [];

    private SimNode Node => _cluster["A"];

    [Fact]
    public void Grant_should_be_sent_when_durable_and_a_rejection_immediately()
    {
        Node.Disk.IsStalled = true;
        Ask(new RegisterPrepare(Key, new Ballot(1, 7)));
        Assert.Empty(_replies);
        Ask(new RegisterPrepare(Key, new Ballot(1, 3)));
        Assert.Equal(new RegisterVote(false, new Ballot(1, 7)), Assert.Single(_replies));

        Node.Disk.IsStalled = false;
        Node.Replica.Engine.Sync();
        _cluster.Settle();
        Assert.True(Assert.IsType<RegisterVote>(_replies[^1]).IsGranted);
    }

    [Fact]
    public void Query_should_wait_for_the_disk_only_if_its_row_is_not_durable()
    {
        Node.Disk.IsStalled = true;
        Ask(new RegisterPrepare(Key, new Ballot(1, 7)));
        Ask(new RegisterQuery(Key));
        Assert.Empty(_replies);
        Ask(new RegisterQuery("other"u8.ToArray()));
        Assert.Equal(default, Assert.IsType<RegisterVote>(Assert.Single(_replies)).Promised);
    }

    [Fact]
    public void Queries_that_exceed_a_round_should_all_be_served()
    {
        var register = new Register { Revision = 1, IsDeleted = false, Value = new byte[300_000] };
        var keys = Enumerable.Range(0, 17).Select(number => UnicodeText.ToUtf8($"key {number}")).ToList();
        foreach (var key in keys) Ask(new RegisterAccept(key, RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(1, 7), register))));
        _replies.Clear();
        foreach (var key in keys) Node.Replica.Handle(new RegisterQuery(key), null, DotSet.Empty, (reply, _) => _replies.Add(reply));
        _cluster.Settle();
        Assert.Equal(keys.Count, _replies.Count);
    }

    [Fact]
    public void Partition_round_should_be_granted_once_even_across_a_crash()
    {
        Ask(new PartitionPrepare(0, ulong.MaxValue, Round: 3));
        Node.Crash();
        Node.Start();
        Ask(new PartitionPrepare(0, 9, Round: 3));
        Ask(new RegisterPrepare(Key, new Ballot(3, 7)));
        Ask(new PartitionPrepare(0, 9, Round: 4));
        Assert.Equal([true, false, false, true], _replies.Cast<RegisterVote>().Select(vote => vote.IsGranted));
    }

    [Fact]
    public void Partition_round_should_not_be_granted_if_the_owners_change_during_the_sync()
    {
        var ring = Node.Ring.Document;
        Node.Replica.Handle(new PartitionPrepare(0, 9, Round: 3), null, DotSet.Empty, (reply, _) => _replies.Add(reply), ring.Epoch);
        Node.Replica.Take(new Ring(StrongOwners.Renewed(ring, new Dictionary<int, long> { [0] = ring.Epoch })!));
        _cluster.Settle();
        Assert.Equal(RefusalReason.StaleRing, Assert.IsType<ReplicaRefusal>(Assert.Single(_replies)).Reason);
    }

    [Fact]
    public void Chosen_register_should_be_stored_below_a_promise_but_not_after_a_purge()
    {
        var chosen = RegisterRecord.Proposed(new Ballot(4, 7), new Register { Revision = 3 });
        Ask(new RegisterPrepare(Key, new Ballot(9, 7)));
        Node.Replica.Purges.TryRaise(TokenRange.All, number: 1, id: 1);
        Ask(new StoreChosenRegister(Key, chosen, PurgeNumber: 0));
        Assert.Equal(RefusalReason.StalePurge, Assert.IsType<ReplicaRefusal>(_replies[^1]).Reason);
        Ask(new StoreChosenRegister(Key, chosen, PurgeNumber: 1));
        Assert.Equal((new Ballot(9, 7), chosen.Accepted), RegisterCodec.BallotsOf(Node.Disk.RowOf("key")!.Value));
    }

    [Fact]
    public void Row_that_is_written_again_should_keep_its_promise()
    {
        Ask(new RegisterAccept(Key, RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(4, 7), new Register { Revision = 3 }))));
        Ask(new RewriteRequest(RowKey.Of(Key.Span)));
        Ask(new RegisterQuery(Key));
        var record = RegisterCodec.Decode(Assert.IsType<RegisterVote>(_replies[^1]).Record);
        Assert.Equal((new Ballot(5, 7), 3ul), (record.Promised, record.Register.Revision));
    }

    [Fact]
    public void Floor_should_outlive_later_purges_and_restarts()
    {
        var (kept, floor) = (Array.Empty<byte>(), new RegisterFloor(Round: 3, Stamp: 20, Revision: 7));
        var purges = new PurgeTable(bytes => kept = bytes);
        purges.RaiseFloor(new Token(5), floor);
        Assert.True(purges.TryRaise(TokenRange.All, number: 2, id: 9));
        Assert.True(purges.Close(TokenRange.All, number: 2, id: 9));
        purges.Adopt(new Token(5), 4);

        var member = new PurgeTable(_ => { });
        member.RaiseFloor(new Token(5), new RegisterFloor(Round: 1, Stamp: 30, Revision: 1));
        member.TakeAll(kept);
        Assert.Equal(floor with { Stamp = 30 }, member.FloorOf(new Token(5)));
    }

    /// <summary>The tombstone remembers which writes took effect, and a client may still retry one.</summary>
    [Fact]
    public async Task Tombstone_should_be_purged_when_it_is_ten_minutes_old()
    {
        var deletedAt = HybridTimestamp.Of(Node.Clocks.PhysicalMilliseconds);
        var (deleted, _) = new Register().Apply(
            new Delete(Key) { WriteId = new WriteId(new Guid(1, 0, 0, new byte[8]), deletedAt.Value) }, isRepeated: false, deletedAt.UnixMilliseconds);
        Ask(new RegisterAccept(Key, RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(4, 7), deleted))));
        var now = deletedAt.UnixMilliseconds + (10 * 60 * 1000) - 1;
        var purges = new PurgeServer(new PurgeTable(_ => { }), new StoreRows([Node.Replica.Engine]), null!, this, _ => null, new(() => now, Node.Time))
        {
            ExpiredBy = () => now,
        };
        Assert.False(await purges.HasCandidatesAsync(TokenRange.All, default));
        now++;
        Assert.True(await purges.HasCandidatesAsync(TokenRange.All, default));
    }

    [Fact]
    public async Task Tombstone_that_remembers_a_stamp_far_in_the_future_should_not_be_purged()
    {
        var now = Node.Clocks.PhysicalMilliseconds;
        var nextYear = now + (365 * TimeSpan.MillisecondsPerDay);
        var (written, _) = new Register().Apply(new Put(Key, "v"u8.ToArray()) { WriteId = IdAt(nextYear) }, isRepeated: false, now);
        var (deleted, _) = written.Apply(new Delete(Key) { WriteId = IdAt(now) }, isRepeated: false, now);
        Ask(new RegisterAccept(Key, RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(4, 7), deleted))));
        var purges = new PurgeServer(new PurgeTable(_ => { }), new StoreRows([Node.Replica.Engine]), null!, this, _ => null, new(() => now, Node.Time))
        {
            ExpiredBy = () => now,
        };

        now += TimeSpan.MillisecondsPerDay;
        Assert.False(await purges.HasCandidatesAsync(TokenRange.All, default));
        now = nextYear + TimeSpan.MillisecondsPerDay;
        Assert.True(await purges.HasCandidatesAsync(TokenRange.All, default));

        WriteId IdAt(long time) => new(_cluster.Simulation.Chance.Guid(), HybridTimestamp.Of(time).Value);
    }

    /// <summary>Two deletes from the same round can look identical to repair, although only one of them was chosen.</summary>
    [Fact]
    public void Purge_should_remove_only_the_tombstone_that_all_replicas_have()
    {
        var held = RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(4, 7), new Register { Revision = 3 }));
        var other = RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(4, 8), new Register { Revision = 3 }));
        Assert.Equal(RecordCodec.Decode(held).Hash(Key.Span), RecordCodec.Decode(other).Hash(Key.Span));
        Ask(new RegisterAccept(Key, held));
        foreach (var listed in new[] { other, held })
        {
            var hash = RegisterCodec.PurgeHashOf(listed, RecordCodec.Decode(listed), Key.Span);
            Ask(new RemoveRequest(RowKey.Of(Key.Span), hash) { PurgeNumber = 0, ExpiredBy = null, RingEpoch = Node.Ring.Epoch });
            Assert.Equal(new PurgeApplied(IsChanged: listed == held), _replies[^1]);
        }
    }

    ValueTask IRateLimiter.SpendAsync(long bytes, CancellationToken cancellation) => ValueTask.CompletedTask;

    private void Ask(ReplicaRequest request)
    {
        Node.Replica.Handle(request, null, DotSet.Empty, (reply, _) => _replies.Add(reply));
        _cluster.Settle();
    }
}
