using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <content>Pruning of version vectors.</content>
public sealed partial class PurgeScenarios
{
    [Fact]
    public void Hot_key_should_not_grow()
    {
        var longest = 0;
        for (var round = 0; round < 100; round++)
        {
            var owner = _world.Owners[round % 3];
            _world.PutHot("hot", owner);
            if (round % 2 == 0) owner.Crash();
            _world.PutHot("hot", owner);
            _world.Settle();
            // Create something to purge, with a dot from the replica's current epoch.
            _world.PutHot("cold", owner, isDelete: true);
            _world.Settle();
            Assert.True(_world.Run(() => _world.ExchangeAsync(_world.A, _world.B)) >= 0);
            Assert.True(_world.Run(() => _world.ExchangeAsync(_world.C, _world.B)) >= 0);
            Assert.True(_world.Run(() => _world.ExchangeAsync(_world.A, _world.B)) >= 0);
            Assert.Equal("", _world.Run(() => _world.PurgeAsync(owner)).BlockedBy);
            Assert.All(_world.Owners, one => Assert.Null(one.Read("cold")));
            longest = Math.Max(longest, A.Read("hot")!.Vector.Entries.Length);
        }

        Assert.InRange(longest, Pruning.PruneFrom - 1, Pruning.PruneFrom + 10);
        Assert.Equal(A.Read("hot"), B.Read("hot"));
        Assert.Equal(A.Read("hot"), C.Read("hot"));
        Assert.Single(A.Read("hot")!.Versions);
    }

    [Fact]
    public void Key_should_stay_short_and_writable_through_a_thousand_crashes()
    {
        var longest = 0;
        for (var crash = 0; crash < 1000; crash++)
        {
            var owner = _world.Owners[crash % 3];
            owner.Crash();
            Assert.Equal(0, _world.PutHot(Key, owner));
            _world.Settle();
            longest = Math.Max(longest, owner.Read(Key)!.Vector.Entries.Length);
            if (owner.Purges.LongVectors.Next(0) is not { } partition) continue;
            Assert.Equal("", _world.Run(() => _world.PurgeAsync(owner)).BlockedBy);
            owner.Purges.LongVectors.Done(partition);
        }

        Assert.Equal(Pruning.PruneFrom, longest);
    }

    [Fact]
    public void Full_vector_should_accept_writes_only_from_replicas_already_in_it()
    {
        var entries = Enumerable.Range(1, RecordMerge.MaximumEntries).Select(epoch => new VectorEntry(new VersionActor(B.Id, (uint)epoch), 1)).ToList();
        var full = new Record(VersionVector.Of(entries), Tombstone(B, 1).Siblings);
        A.Take(Key, full, 0, () => { });
        B.Take(Key, full, 0, () => { });
        _world.Settle();
        Assert.Equal(-1, _world.PutHot(Key, A));
        Assert.Equal(0, _world.PutHot(Key, B));
        _world.Settle();
        Assert.Equal(RecordMerge.MaximumEntries, B.Read(Key)!.Vector.Entries.Length);
    }

    /// <summary>Pruned entries are not reintroduced by a record or context that was read before the purge.</summary>
    [Fact]
    public void Pruned_actors_should_be_stripped_from_contexts_and_records()
    {
        var closed = Enumerable.Range(1, 60).Select(epoch => new VectorEntry(new VersionActor(new ReplicaId(99), (uint)epoch), 1)).ToList();
        var made = Tombstone(B, 1);
        var record = new Record(VersionVector.Of(closed).Merge(made.Vector), [made.Siblings[0] with { IsTombstone = false, Value = new byte[] { 1 } }]);
        foreach (var owner in _world.Owners) owner.Take(Key, record, 0, () => { });
        _world.Settle();
        Assert.Equal("", _world.Run(() => _world.PurgeAsync(A)).BlockedBy);
        Assert.All(_world.Owners, owner => Assert.Equal(2, owner.Read(Key)!.Vector.Entries.Length));

        Assert.Null(C.Take(Key, record, 1, () => { }));
        C.Restart();
        Assert.Equal(2, C.Read(Key)!.Vector.Entries.Length);
        Assert.True(_world.PutHot(Key, A, seen: (record, 1)) >= 0);
        _world.Settle();
        Assert.All(_world.Owners, owner => Assert.Equal(3, owner.Read(Key)!.Vector.Entries.Length));
        Assert.Single(A.Read(Key)!.Siblings);
    }

    [Fact]
    public void Retried_write_should_stay_deleted()
    {
        // v1 timed out on A and was retried on B. A delete saw only B's copy, and the deduplication entry hides A's late copy.
        Sibling Copy(PurgeNode at, bool isRetry) => Tombstone(at, 1).Siblings[0] with
        {
            IsTombstone = false,
            Value = new byte[] { 1 },
            WriteId = new WriteId(new Guid(1, 2, 3, new byte[8]), 1, isRetry),
        };
        var atA = Record.Write(null, VersionVector.Empty, Copy(A, isRetry: false));
        var atB = Record.Write(null, VersionVector.Empty, Copy(B, isRetry: true));
        var delete = Record.Write(atB, atB.Vector, Tombstone(B, 2).Siblings[0]);
        Assert.Single(delete.SupersededCopies);
        foreach (var owner in _world.Owners) owner.Take(Key, Record.Merge(delete, atA), 0, () => { });
        _world.Settle();
        Assert.True(A.Read(Key)!.IsGone(_world.Now));
        Assert.Equal((1L, ""), Outcome(_world.Run(() => _world.PurgeAsync(A))));
        Assert.All(_world.Owners, owner => Assert.Null(owner.Read(Key)));
    }

    [Fact]
    public void Deduplication_entries_should_be_pruned_when_all_replicas_agree()
    {
        var first = Record.Write(null, VersionVector.Empty, Tombstone(B, 1).Siblings[0] with { WriteId = new WriteId(Guid.NewGuid(), 1, IsRetry: true) });
        var next = Record.Write(first, first.Vector, Tombstone(B, 2).Siblings[0] with { IsTombstone = false, Value = new byte[] { 1 } });
        Assert.Single(next.SupersededCopies);
        foreach (var owner in _world.Owners) owner.Take(Key, next, 0, () => { });
        _world.Settle();
        Assert.Equal("", _world.Run(() => _world.PurgeAsync(A)).BlockedBy);
        Assert.All(_world.Owners, owner => Assert.Empty(owner.Read(Key)!.SupersededCopies));
        Assert.All(_world.Owners, owner => Assert.Equal(next.Vector, owner.Read(Key)!.Vector));
    }
}
