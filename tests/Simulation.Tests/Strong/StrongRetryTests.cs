using AkkaKv.Protocol;
using static AkkaKv.Simulation.Tests.StrongCluster;

namespace AkkaKv.Simulation.Tests;

/// <summary>A retried write of a strong key takes effect once and returns its original result.</summary>
public sealed class StrongRetryTests
{
    private readonly StrongCluster _cluster = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Context_from_a_retry_should_not_overwrite_a_later_write(bool isPut)
    {
        WriteRequest write = isPut ? _cluster.StampedPut("a") : new Delete(Key) { WriteId = _cluster.Stamps.NextStamp() };
        WriteDone first = isPut ? _cluster.Send<Written>(write) : _cluster.Send<Deleted>(write);
        _cluster.Send<Written>(new Put(Key, "b"));

        WriteDone again = isPut ? _cluster.Retry<Written>(write) : _cluster.Retry<Deleted>(write);

        Assert.Equal(first.Version, again.Version);
        _cluster.Send<PreconditionFailed>(new Put(Key, "c") { Context = again.Context });
    }

    [Theory]
    [InlineData(true, Register.RecentLimit + 10)]
    [InlineData(false, 3 * Register.RememberedLimit)]
    [Trait("Category", "Slow")]
    public void Retry_on_a_busy_counter_should_return_its_original_sum(bool reusesWriters, int laterWrites)
    {
        var pool = new WriterPool(_cluster.Stamps);
        var add = new Add(Key, 1) { WriteId = pool.Take(default) };
        _cluster.Send<Added>(add);
        for (var i = 0; i < laterWrites; i++)
        {
            var id = pool.Take(default);
            var added = _cluster.Send<Added>(add with { WriteId = id });
            if (reusesWriters) pool.Complete(default, id, added);
        }

        Assert.Equal(1, _cluster.Retry<Added>(add).Number);
        Assert.Equal($"{laterWrites + 1}", _cluster.Read());
    }

    [Fact]
    public void Stale_write_should_name_a_stamp_that_stays_valid_while_a_fast_clock_keeps_writing()
    {
        const long Now = 1_800_000_000_000;
        var (register, ahead) = (new Register(), Now + TimeSpan.MillisecondsPerHour);
        WriteAhead(Register.RecentLimit + 1);
        Assert.Equal(Register.RecentLimit, register.Remembered.Count);

        var stale = Assert.IsType<StaleWrite>(Write(HybridTimestamp.Of(Now).Value));
        WriteAhead(100);

        Assert.IsType<Added>(Write(stale.Stamp + 1));

        void WriteAhead(int count)
        {
            for (var i = 0; i < count; i++) Assert.IsType<Added>(Write(HybridTimestamp.Of(ahead++).Value));
        }

        ClientReply Write(ulong stamp)
        {
            var add = new Add(Key, 1) { WriteId = new WriteId(Guid.Empty, stamp).StoredForm };
            (register, var reply) = new RegisterCall(add, _ => { }).Apply(register, Now);
            return reply;
        }
    }

    [Fact]
    public void Retry_after_the_key_became_strong_should_not_replace_a_later_write()
    {
        _cluster.SetRule(ConflictPolicy.Siblings);
        var (replaced, current) = (_cluster.StampedPut("a"), _cluster.StampedPut("b"));
        _cluster.Send<Written>(replaced);
        var written = _cluster.Send<Written>(current);
        _cluster.SetRule(ConflictPolicy.Strong);

        _cluster.Retry<RequestTimeout>(replaced);

        Assert.Equal(written.ETag, _cluster.Retry<Written>(current).ETag);
        Assert.Equal("b", _cluster.Read());
    }

    /// <summary>The retry arrives after the nodes' clocks have passed its stamp, unless the lead is very long.</summary>
    [Theory]
    [InlineData(800, true)]
    [InlineData(5_000, true)]
    [InlineData(5_000, false)]
    [InlineData(TimeSpan.MillisecondsPerHour, false)]
    [InlineData(TimeSpan.MillisecondsPerDay + 5_000, false)]
    public void Retry_from_a_fast_clock_should_not_replace_a_later_write_after_the_key_became_strong(long lead, bool writesStrongValue)
    {
        _cluster.SetRule(ConflictPolicy.Siblings);
        var replaced = PutFromFastClock("a", lead);
        _cluster.Send<Written>(replaced);
        _cluster.Send<Written>(new Put(Key, "b"));
        _cluster.SetRule(ConflictPolicy.Strong);
        _cluster.Simulation.Wait(10_000);
        if (writesStrongValue) _cluster.Send<Written>(new Put(Key, "b"));

        _cluster.Retry<RequestTimeout>(replaced);

        Assert.Equal("b", _cluster.Read());
        _cluster.Send<Written>(new Put(Key, "c"));
    }

    [Fact]
    public void Retry_from_a_fast_clock_should_not_be_applied_again_after_two_rule_changes()
    {
        var replaced = PutFromFastClock("a", lead: 60_000);
        _cluster.Send<Written>(replaced);
        _cluster.Send<Written>(new Put(Key, "b"));
        _cluster.SetRule(ConflictPolicy.Siblings);
        _cluster.Send<Written>(new Put(Key, "c"));
        _cluster.SetRule(ConflictPolicy.Strong);

        _cluster.Retry<RequestTimeout>(replaced);

        Assert.Equal("c", _cluster.Read());
    }

    [Fact]
    public void Retry_whose_first_attempt_was_lost_should_be_applied_after_the_key_became_strong()
    {
        _cluster.SetRule(ConflictPolicy.Siblings);
        _cluster.Send<Written>(_cluster.StampedPut("a"));
        _cluster.SetRule(ConflictPolicy.Strong);
        _cluster.Simulation.Wait(3_000);

        _cluster.Retry<Written>(_cluster.StampedPut("b"));
    }

    [Fact]
    public void Writes_from_a_fast_clock_should_leave_one_mark_that_survives_pruning()
    {
        _cluster.SetRule(ConflictPolicy.Siblings);
        for (var i = 0; i < 20; i++) _cluster.Send<Written>(PutFromFastClock("a", lead: 5_000 + i));

        var record = _cluster.Owners[0].Disk.RowOf(Key)!.Record;

        Assert.Equal("6c656164000000000000000000000000-8192", Assert.Single(record.SupersededCopies).WriteId.ToString());
        Assert.Same(record, record.WithoutForgettableCopies());
    }

    [Fact]
    public void Retry_after_the_key_became_ordinary_should_be_applied_only_if_it_is_new()
    {
        var applied = _cluster.StampedPut("a");
        var written = _cluster.Send<Written>(applied);
        _cluster.Send<Written>(new Put(Key, "b"));
        _cluster.Simulation.Wait(2_000);
        var lost = _cluster.StampedPut("c");
        _cluster.SetRule(ConflictPolicy.Siblings);

        Assert.Equal(written.Version, _cluster.Retry<Written>(applied).Version);
        Assert.Equal("b", _cluster.Read());
        _cluster.Retry<Written>(lost);
        Assert.Equal("c", _cluster.Read());
    }

    [Fact]
    public void Retry_long_after_the_key_became_ordinary_should_not_be_applied_again()
    {
        var applied = _cluster.StampedPut("a");
        _cluster.Send<Written>(applied);
        _cluster.Send<Written>(new Put(Key, "b"));
        _cluster.SetRule(ConflictPolicy.Siblings);
        _cluster.Simulation.Wait(180_000);

        _cluster.Retry<Written>(applied);

        Assert.Equal("b", _cluster.Read());
    }

    [Theory]
    [InlineData(0, false, true)]
    [InlineData(0, true, false)]
    [InlineData(180_000, false, false)]
    public void Retry_of_an_ordinary_write_should_wait_only_for_a_reachable_majority_after_a_ring_change(
        int ringAgeMilliseconds, bool isCutDetected, bool waits)
    {
        var (simulation, coordinator) = (_cluster.Simulation, _cluster.Owners[0]);
        _cluster.SetRule(ConflictPolicy.Siblings);
        simulation.Wait(ringAgeMilliseconds);
        foreach (var other in _cluster.Owners.Skip(1))
        {
            simulation.Network.Cut(coordinator, other);
            if (isCutDetected) coordinator.Believe(other, isReachable: false, isLaneOpen: true);
        }

        var retry = new Put(Key, "a") { WriteId = _cluster.Stamps.NextStamp().AsRetry(), W = Consistency.One };
        var beganAt = simulation.Events.Now;

        _cluster.Send<Written>(retry);

        var simulatedMilliseconds = (simulation.Events.Now - beganAt) / 1000;
        Assert.Equal(waits, simulatedMilliseconds > 50);
    }

    private Put PutFromFastClock(string value, long lead)
    {
        var clock = new NodeClock(_cluster.Simulation.Events) { Lead = TimeSpan.FromMilliseconds(lead) };
        return new Put(Key, value) { WriteId = new WriteIdSource(_cluster.Simulation.Chance.Guid()) { Time = clock }.NextStamp() };
    }
}
