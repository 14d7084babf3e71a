using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Step-by-step scenarios that a naive purge gets wrong. A, B and C are the key's replicas; D is a member but not a replica.
/// </summary>
public sealed partial class PurgeScenarios
{
    private const string Key = "a";

    private readonly PurgeWorld _world = new(20261128);

    public PurgeScenarios() => _world.SkipFirstSurvey();

    private PurgeNode A => _world.A;

    private PurgeNode B => _world.B;

    private PurgeNode C => _world.C;

    private PurgeNode D => _world.D;

    [Fact]
    public void Purged_tombstone_should_not_return_from_another_owner()
    {
        PutAndDelete();
        var run = Begun(A);
        // B misses the removal request, so only A and C remove the record.
        B.IsUp = false;
        Assert.Equal(PurgeOutcome.Failed, _world.Run(() => _world.StepAsync(A, run)).Outcome);
        B.IsUp = true;
        RemoveAt(A, run);
        RemoveAt(C, run);
        Assert.Null(A.Read(Key));
        Assert.NotNull(B.Read(Key));

        // In this state, neither anti-entropy nor read repair resurrects anything.
        Assert.Equal(0, _world.Run(() => _world.ExchangeAsync(A, B)));
        Assert.Equal(0, _world.Run(() => _world.ExchangeAsync(B, C)));
        _world.ReadAndRepair(Key, A, A, B);
        _world.Settle();
        Assert.Null(A.Read(Key));

        Finish(A, run);
        Assert.All(_world.Owners, owner => Assert.Null(owner.Read(Key)));
    }

    [Fact]
    public void Stale_copy_should_block_a_purge()
    {
        // D holds V1, for example as a former replica, after a canceled move, or with a hint.
        C.IsUp = false;
        _world.Put(Key, A);
        _world.Settle();
        Assert.NotNull(D.Read(Key));
        C.IsUp = true;
        Assert.True(_world.Run(() => _world.ExchangeAsync(A, C)) >= 0);
        Delete(A);

        var blocked = _world.Run(() => _world.PurgeAsync(B));
        Assert.Contains("D holds stray copies", blocked.BlockedBy, StringComparison.Ordinal);
        Assert.All(_world.Owners, owner => Assert.True(owner.Read(Key)!.IsGone(_world.Now)));

        _world.HandOff(D, Key, C);
        _world.Settle();
        Assert.Null(D.Read(Key));
        Assert.Equal((1L, ""), Outcome(_world.Run(() => _world.PurgeAsync(B))));
        _world.HealAndCheck();
    }

    [Fact]
    public void Message_from_before_a_purge_should_not_resurrect_the_key()
    {
        _world.Put(Key, A);
        _world.Settle();
        // C loses V1, and a read repair for it is stuck in a paused process.
        C.Forget(Key);
        _world.ReadAndRepair(Key, A, A, C);
        var paused = _world.TakeWaiting();
        Assert.NotEmpty(paused);
        Assert.True(_world.Run(() => _world.ExchangeAsync(A, C)) >= 0);
        Delete(A);
        Assert.Equal((1L, ""), Outcome(_world.Run(() => _world.PurgeAsync(B))));

        paused.ForEach(_world.Later);
        _world.Settle();
        Assert.All(_world.Owners, owner => Assert.Null(owner.Read(Key)));
        _world.HealAndCheck();
    }

    [Fact]
    public void Concurrent_purges_should_keep_live_keys()
    {
        var kept = _world.Put("b", A);
        PutAndDelete();
        // Each side of a network partition runs a job. Neither can reach all members, so neither purges.
        foreach (var (job, others) in new[] { (A, new[] { B, C }), (B, new[] { A, D }) })
        {
            foreach (var other in others) other.IsUp = false;
            Assert.Contains("is unavailable", _world.Run(() => _world.PurgeAsync(job)).BlockedBy, StringComparison.Ordinal);
            foreach (var other in others) other.IsUp = true;
        }

        Assert.All(_world.Owners, owner => Assert.NotNull(owner.Read(Key)));

        // Both continue after the network heals. Together they remove exactly the right records, once.
        var runs = _world.Run(() => Task.WhenAll(_world.PurgeAsync(A), _world.PurgeAsync(B)));
        Assert.InRange(runs.Sum(run => run.Removed), 0, 1);
        _world.HealAndCheck();
        Assert.All(_world.Owners, owner => Assert.Null(owner.Read(Key)));
        Assert.All(_world.Owners, owner => Assert.Equal((ulong)kept + 1, owner.Read("b")!.Versions.Single().WriteId.Number));
    }

    [Fact]
    public void Purge_should_keep_tombstones_if_an_owner_misses_the_new_purge_number()
    {
        _world.Put("b", A);
        PutAndDelete();
        A.IsUp = false;
        Assert.NotEmpty(_world.Run(() => _world.PurgeAsync(B)).BlockedBy);
        Assert.Equal((0UL, 1UL), (A.Purges.NumberOf(default), C.Purges.NumberOf(default)));
        A.IsUp = true;

        // A was not contacted, but its writes continue: it is rejected once, adopts the number, then rereads and resends.
        var put = _world.Put("b", A);
        _world.Settle();
        Assert.Equal(1UL, A.Purges.NumberOf(default));
        Assert.All(_world.Owners, owner => Assert.Equal((ulong)put + 1, owner.Read("b")!.Versions.Single().WriteId.Number));
        Assert.All(_world.Owners, owner => Assert.NotNull(owner.Read(Key)));
        _world.HealAndCheck();
    }

    [Fact]
    public void Joining_node_should_adopt_all_purge_numbers()
    {
        _world.Put(Key, A);
        _world.Settle();
        var (v1, number) = PurgeWorld.Read(Key, A);
        Delete(A);
        Assert.Equal((1L, ""), Outcome(_world.Run(() => _world.PurgeAsync(A))));

        // A paused process offers V1 to a member that has just joined.
        var joiner = new PurgeNode(_world, "E", isOwner: true);
        var answer = Assert.IsType<PurgeNumbers>(_world.Run(() => A.Server.AskAsync(new PurgeNumbersQuery(PurgeWorld.Range, 2), default)));
        joiner.Purges.TakeAll(answer.Encoded);
        Assert.Equal(RefusalReason.StalePurge, joiner.Take(Key, v1!, number, () => { })!.Reason);
        Assert.Equal(1UL, joiner.Purges.NumberOf(default));
        // It keeps any number that was already higher.
        joiner.Purges.Adopt(TokenRange.All, 5);
        joiner.Purges.TakeAll(answer.Encoded);
        Assert.Equal(5UL, joiner.Purges.NumberOf(default));
    }

    [Fact]
    public void Expiry_should_not_resurrect_an_older_value()
    {
        _world.Put(Key, A);
        _world.Settle();
        C.IsUp = false;
        _world.Put(Key, A, expiresAt: _world.Now + 50);
        var toD = _world.TakeWaiting();
        toD.ForEach(_world.Later);
        _world.Settle();
        _world.HandOff(D, Key, B);
        _world.Settle();
        _world.Advance(60);
        A.Compact();
        B.Compact();
        // C still has V1, so nothing may be removed until the delete has reached it.
        Assert.NotEmpty(_world.Run(() => _world.PurgeAsync(A)).BlockedBy);
        C.IsUp = true;
        _world.HealAndCheck();
        Assert.All(_world.Owners, owner => Assert.Null(owner.Read(Key)));
    }

    [Fact]
    public void Restored_copy_should_not_continue_its_old_counter()
    {
        var first = _world.Put(Key, A);
        _world.Settle();
        var old = A.Read(Key)!;
        Delete(A);
        _world.Run(() => _world.PurgeAsync(A));
        // A writes again. Then its own old record returns from a restored disk, under any purge number.
        _world.Put(Key, A);
        _world.Settle();
        var epoch = A.Read(Key)!.Siblings.Single().Dot.Actor.Epoch;
        Assert.True(epoch > old.Siblings.Single().Dot.Actor.Epoch);
        Assert.Null(A.Take(Key, old, A.Purges.NumberOf(default), () => { }));
        var second = _world.Put(Key, A);
        _world.Settle();
        var version = A.Read(Key)!.Versions.Single(version => version.WriteId.Number == (ulong)second + 1);
        Assert.Equal(epoch, version.Dot.Actor.Epoch);
        Assert.Equal(0, first);
    }

    [Fact]
    public void New_write_should_not_cover_a_lost_dot()
    {
        // A's delete is purged, and its next write is durable only on B and C when A crashes. A must not assign that dot again.
        PutAndDelete();
        _world.Run(() => _world.PurgeAsync(A));
        var lost = _world.Put(Key, A);
        while (_world.Waiting > 0) _world.Deliver();
        B.Sync();
        C.Sync();
        A.Crash();
        var next = _world.Put(Key, A);
        _world.Settle();
        _world.HealAndCheck();
        Assert.Equal([(ulong)lost + 1, (ulong)next + 1], A.Read(Key)!.Versions.Select(version => version.WriteId.Number).Order());
    }

    [Fact]
    public void Records_with_equal_vectors_and_different_siblings_should_be_reconciled()
    {
        // Each of two deletes exists only on its own replica. Then each replica gets a vector that covers both, without the other's
        // sibling.
        var one = Tombstone(A, 1);
        var other = Tombstone(B, 1);
        var vector = one.Vector.Merge(other.Vector);
        foreach (var (node, record) in new[] { (A, one), (B, other), (C, one) }) node.Take(Key, new Record(vector, record.Siblings), 0, () => { });
        _world.Settle();
        Assert.Equal(A.Read(Key)!.Vector, B.Read(Key)!.Vector);

        Assert.Equal(0L, _world.Run(() => _world.PurgeAsync(A)).Removed);
        Assert.All(_world.Owners, owner => Assert.NotNull(owner.Read(Key)));
        Assert.Equal(1, _world.Run(() => _world.ExchangeAsync(A, B)));
    }

    [Fact]
    public void Purge_of_another_job_should_void_this_one()
    {
        PutAndDelete();
        var run = Begun(A);
        var second = _world.Run(() => _world.PurgeAsync(B));
        Assert.Equal((1L, ""), Outcome(second));
        Assert.True(second.Number > run.Number);
        var report = _world.Run(() => _world.StepAsync(A, run));
        Assert.Equal((PurgeOutcome.Overtaken, 0L), (report.Outcome, report.Removed));
    }

    [Fact]
    public void Two_jobs_should_not_share_a_number()
    {
        var range = TokenRange.All;
        Assert.True(A.Purges.TryRaise(range, 1, id: 10));
        Assert.True(A.Purges.TryRaise(range, 1, id: 10));
        Assert.False(A.Purges.TryRaise(range, 1, id: 11));
        Assert.True(A.Purges.TryRaise(range, 2, id: 11));
        Assert.False(A.Purges.Close(range, 1, id: 10));
        Assert.True(A.Purges.Of(range).IsOpen);
        Assert.True(A.Purges.Close(range, 2, id: 11));
        Assert.False(A.Purges.Of(range).IsOpen);
    }

    /// <summary>
    /// An interrupted removal can resume: once all members have raised the number, a replica without the record cannot get an older one.
    /// </summary>
    [Fact]
    public void Interrupted_removal_should_resume()
    {
        PutAndDelete();
        var run = Begun(A);
        RemoveAt(B, run);
        Assert.Null(B.Read(Key));
        Finish(A, run);
        Assert.All(_world.Owners, owner => Assert.Null(owner.Read(Key)));
        _world.HealAndCheck();
    }

    /// <summary>
    /// Another process does not know the candidates, so it only closes the purge. The replica that removed the record gets it back, and the
    /// next purge removes it everywhere.
    /// </summary>
    [Fact]
    public void Interrupted_removal_should_be_closed_by_another_process_and_finished_by_the_next_purge()
    {
        PutAndDelete();
        var run = Begun(A);
        RemoveAt(B, run);
        Finish(C, run);
        Assert.Equal([false, true, false], _world.Owners.Select(owner => owner.Read(Key) is null));
        _world.HealAndCheck();
        Assert.All(_world.Owners, owner => Assert.Null(owner.Read(Key)));
    }

    /// <summary>
    /// After all members have raised the number, C accepts a write. A fallback copy for A is in flight to D, which has already reported
    /// holding no copies. The key is deleted everywhere before the replicas remove anything.
    /// </summary>
    [Fact]
    public void Copy_that_a_member_gets_after_it_was_asked_should_not_come_back()
    {
        var run = new PurgeRun(1, 42, PurgePhase.Raise, _world.Now) { RingDigest = PurgeWorld.Digest };
        run = run.Stepped(_world.Run(() => _world.StepAsync(A, run)), 43, _world.Now);
        Assert.Equal(PurgePhase.Remove, run.Phase);
        (A.IsUp, _world.FreezeChance) = (false, 1);
        _world.Put(Key, C);
        (A.IsUp, _world.FreezeChance) = (true, 0);
        _world.Settle();
        _world.Put(Key, C, isDelete: true, seen: PurgeWorld.Read(Key, C));
        _world.Settle();
        Finish(A, run);
        Assert.All(_world.Owners, owner => Assert.True(owner.Read(Key)!.IsGone(_world.Now)));
        _world.HealAndCheck();
    }

    private static (long Removed, string BlockedBy) Outcome(PurgeRun run) => (run.Removed, run.BlockedBy);

    private void PutAndDelete()
    {
        _world.Put(Key, A);
        _world.Settle();
        Delete(A);
    }

    private void Delete(PurgeNode at)
    {
        _world.Put(Key, at, isDelete: true, seen: PurgeWorld.Read(Key, A, B));
        _world.Settle();
        Assert.All(_world.Owners, owner => Assert.True(owner.Read(Key)!.IsGone(_world.Now)));
    }

    /// <summary>Runs a purge until all members have raised the number.</summary>
    private PurgeRun Begun(PurgeNode by)
    {
        var run = new PurgeRun(1, 42, PurgePhase.Survey, _world.Now);
        for (; run.Phase != PurgePhase.Remove; run = run.Stepped(_world.Run(() => _world.StepAsync(by, run)), 43, _world.Now)) Assert.NotEqual(PurgePhase.Ended, run.Phase);
        return run;
    }

    private void Finish(PurgeNode by, PurgeRun run)
    {
        for (; run.Phase != PurgePhase.Ended; run = run.Stepped(_world.Run(() => _world.StepAsync(by, run)), 43, _world.Now)) { }
    }

    private void RemoveAt(PurgeNode owner, PurgeRun run)
    {
        var held = owner.Read(Key)!;
        var key = System.Text.Encoding.UTF8.GetBytes(Key);
        var id = _world.Owners.Select(by => by.Candidates.Of(run.Id)?.Ticket).First(ticket => ticket is not null)!.Value;
        var ticket = new PurgeTicket(run.Number, id, 1, PurgeWorld.Digest);
        var reply = _world.Run(() => owner.Server.AskAsync(new PurgeRemove(PurgeWorld.Range, ticket, [Token.Of(key).Value], [held.Hash(key)]), default));
        Assert.Equal(1u, Assert.IsType<PurgeRemoved>(reply).Count);
    }

    private static Record Tombstone(PurgeNode at, ulong number)
    {
        var dot = new Dot(new VersionActor(at.Id, 1), number);
        return new Record(VersionVector.Empty.With(dot), [new Sibling
        {
            Dot = dot,
            WriteId = new WriteId(Guid.NewGuid(), number),
            Timestamp = default,
            IsTombstone = true,
        }]);
    }
}
