using AkkaKv.Protocol;
using static AkkaKv.Simulation.Tests.StrongCluster;

namespace AkkaKv.Simulation.Tests;

/// <summary>Keys that were strong, became ordinary, and become strong again.</summary>
public sealed class StrongAgainTests
{
    private readonly StrongCluster _cluster = new();

    private Simulation Simulation => _cluster.Simulation;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Fencing_tokens_should_increase_although_the_key_was_deleted_while_ordinary(bool isPurged)
    {
        var previous = 0L;
        for (var cycle = 0; cycle < 3; cycle++)
        {
            var token = _cluster.Send<Acquired>(new Acquire(Key, Simulation.Chance.Guid(), TimeSpan.FromSeconds(1))).FencingToken;
            Assert.True(token > previous, $"Token {token} follows {previous}.");
            previous = token;
            _cluster.SetRule(ConflictPolicy.Siblings);
            _cluster.Send<Deleted>(new Delete(Key) { W = Consistency.All });
            if (isPurged) Purge();
            _cluster.SetRule(ConflictPolicy.Strong);
        }
    }

    [Fact]
    public void Register_left_at_one_replica_should_not_undo_a_later_ordinary_write()
    {
        var first = _cluster.Send<Written>(new Put(Key, "strong"));
        _cluster.SetRule(ConflictPolicy.Siblings);
        Simulation.HandsOver = false;
        Simulation.Network.Drops = (_, to, message) => to == _cluster.Owners[2] && message is ReplicaStore;
        _cluster.Send<Written>(new Put(Key, "ordinary"));
        _cluster.SetRule(ConflictPolicy.Strong);
        Simulation.Network.Drops = (_, to, _) => to == _cluster.Owners[1];

        Assert.Equal("ordinary", _cluster.Read(owner: 2));
        _cluster.Send<Written>(new Put(Key, "strong again"));
        _cluster.Send<PreconditionFailed>(new Put(Key, "stale") { Condition = new WriteCondition(WriteConditionKind.ETagIs, first.ETag) });
    }

    private void Purge()
    {
        var key = UnicodeText.ToUtf8(Key);
        foreach (var owner in _cluster.Owners)
        {
            var hash = Assert.IsType<ReplicaRecord>(Ask(owner, new ReplicaRead(key))).Hash;
            var remove = new RemoveRequest(RowKey.Of(key), hash) { PurgeNumber = 0, ExpiredBy = null, RingEpoch = owner.Ring.Epoch };
            Assert.Equal(new PurgeApplied(IsChanged: true), Ask(owner, remove));
        }
    }

    private ReplicaReply Ask(SimNode owner, ReplicaRequest request)
    {
        ReplicaReply? response = null;
        owner.Replica.Handle(request, null, DotSet.Empty, (reply, _) => response = reply, owner.Ring.Epoch);
        Simulation.RunUntil(() => response is not null, "the store responded");
        return response!;
    }
}
