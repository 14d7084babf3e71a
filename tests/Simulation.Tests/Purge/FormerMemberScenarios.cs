using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Purges prune the vector entries of former members, without resurrecting or losing a version.</summary>
public sealed class FormerMemberScenarios
{
    private const string Key = "a";

    private PurgeWorld _world = new(20270105) { PadsVectors = true };

    public FormerMemberScenarios() => _world.SkipFirstSurvey();

    [Fact]
    public void Vector_should_have_at_most_8_entries_through_300_replacements()
    {
        var longest = 0;
        for (var replacement = 0; replacement < 300; replacement++)
        {
            var owner = _world.Replace(_world.Owners[replacement % 3]);
            Assert.Equal(0, _world.PutHot(Key, owner));
            _world.Settle();
            longest = Math.Max(longest, _world.Owners.Max(each => each.Read(Key)!.Vector.Entries.Length));

            // Only the purges that the node schedules itself run.
            if (owner.Purges.LongVectors.Next(0) is not null) Purge(owner);
        }

        Assert.Equal(8, longest);
        Assert.All(_world.Owners, owner => Assert.Equal(300UL, BitConverter.ToUInt64(Assert.Single(owner.Read(Key)!.Versions).Value.Span)));
    }

    [Fact]
    public void Entry_should_stay_until_the_version_of_the_former_member_is_superseded()
    {
        var former = WriteAndReplace();

        Purge(_world.A);
        AssertEntry(former, exists: true);

        Put(_world.A);
        Purge(_world.A);
        AssertEntry(former, exists: false);
        _world.HealAndCheck();
    }

    [Fact]
    public void Former_member_that_keeps_running_should_not_resurrect_a_version()
    {
        var former = WriteAndReplace();
        var (old, _) = PurgeWorld.Read(Key, former);
        Put(_world.A);
        Purge(_world.A);

        var refusal = _world.B.Take(Key, old!, former.Purges.Of(TokenRange.All).Number, () => { });
        Put(former);

        Assert.Equal(RefusalReason.StalePurge, refusal?.Reason);
        AssertEntry(former, exists: false);
        _world.HealAndCheck();
    }

    [Fact]
    public void Old_context_should_not_supersede_later_writes()
    {
        var former = WriteAndReplace();
        var context = PurgeWorld.Read(Key, _world.A);
        Put(_world.A);
        Purge(_world.A);
        Purge(_world.A);

        _world.Put(Key, _world.B, seen: context, context: true);
        _world.Settle();

        Assert.All(_world.Owners, owner => Assert.Equal(2, owner.Read(Key)!.Versions.Length));
        Purge(_world.A);
        AssertEntry(former, exists: false);
        _world.HealAndCheck();
    }

    [Fact]
    public void Salvaged_version_of_a_pruned_member_should_be_superseded_by_a_write_with_its_context()
    {
        var former = WriteAndReplace();
        Put(_world.A);
        Purge(_world.A);
        _world.Put(Key, former);
        var (stored, number) = PurgeWorld.Read(Key, _world.A);
        var salvaged = Record.Merge(stored!, former.Held(Key)!);
        Assert.All(_world.Owners, owner => Assert.Null(owner.Take(Key, salvaged, number, () => { })));
        _world.Settle();
        Assert.Equal(2, _world.B.Read(Key)!.Versions.Length);

        _world.Put(Key, _world.A, seen: PurgeWorld.Read(Key, _world.A), context: true);
        _world.Settle();

        Assert.All(_world.Owners, owner => Assert.Single(owner.Read(Key)!.Versions));
    }

    [Fact]
    public void Version_that_was_read_under_the_new_purge_number_should_not_return()
    {
        DelayOldVersionPastPruning();

        _world.HealAndCheck();
        Assert.All(_world.Owners, owner => Assert.Single(owner.Read(Key)!.Versions));
    }

    [Fact]
    public void Comparing_only_after_the_raise_should_be_found_to_resurrect_a_version()
    {
        _world = new PurgeWorld(20270105, PurgeBug.VectorsComparedLate) { PadsVectors = true };
        _world.SkipFirstSurvey();
        DelayOldVersionPastPruning();

        Assert.Contains("came back", Assert.Throws<SimulationFault>(_world.HealAndCheck).Message, StringComparison.Ordinal);
    }

    /// <summary>B has missed a write when the number is raised. It sends its old version, and catches up before the pruning.</summary>
    private void DelayOldVersionPastPruning()
    {
        WriteAndReplace();
        var (a, b, c) = (_world.A, _world.B, _world.C);
        b.IsUp = false;
        Put(a);
        b.IsUp = true;

        // D's copy would block the purge.
        _world.D.Hints.Clear();
        _world.D.Forget(Key);
        var run = new PurgeRun(1, 42, PurgePhase.Survey, _world.Now);
        while (run.Phase != PurgePhase.Remove) run = Step(run);
        var (old, number) = PurgeWorld.Read(Key, b);
        Assert.Equal(1, _world.Run(() => _world.ExchangeAsync(a, b)));
        while (run.Phase != PurgePhase.Ended) run = Step(run);

        Assert.Null(c.Take(Key, old!, number, () => { }));
        _world.Settle();
    }

    private PurgeRun Step(PurgeRun run)
    {
        var report = _world.Run(() => _world.StepAsync(_world.A, run));
        Assert.Equal(PurgeOutcome.Done, report.Outcome);
        return run.Stepped(report, 43, _world.Now);
    }

    private PurgeNode WriteAndReplace()
    {
        var former = _world.C;
        Put(former);
        _world.Replace(former);
        return former;
    }

    private void Put(PurgeNode coordinator)
    {
        Assert.True(_world.Put(Key, coordinator) >= 0);
        _world.Settle();
    }

    private void Purge(PurgeNode leader) => Assert.Equal("", _world.Run(() => _world.PurgeAsync(leader)).BlockedBy);

    private void AssertEntry(PurgeNode former, bool exists) => Assert.All(
        _world.Owners, owner => Assert.Equal(exists, owner.Read(Key)!.Vector.Entries.Any(entry => entry.Actor.Replica == former.Id)));
}
