using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A coordinator expires a lease based only on its own observations.</summary>
public sealed class LeaseTimersTests
{
    private static readonly Guid Anna = new(1, 0, 0, new byte[8]);

    private static readonly byte[] Key = RowKey.Of("lock"u8);

    private readonly LeaseTimers _watch = new();

    [Fact]
    public void Lease_should_expire_when_unchanged_for_slightly_longer_than_its_duration()
    {
        var taken = Leased(new Register(), stamp: 1);
        Assert.Equal(1_031, _watch.LeftOf(Key, taken, now: 5_000));
        Assert.Equal(1, _watch.LeftOf(Key, taken, now: 6_030));
        Assert.Equal(0, _watch.LeftOf(Key, taken, now: 6_031));

        // The lease was renewed after all.
        var prolonged = Leased(taken, stamp: 2);
        Assert.Equal(1_031, _watch.LeftOf(Key, prolonged, now: 6_100));
        // Another coordinator proposed the same revision, and the replicas chose that proposal.
        Assert.Equal(1_031, _watch.LeftOf(Key, Leased(taken, stamp: 3), now: 6_200));
    }

    [Fact]
    public void Countdown_should_restart_after_the_key_had_another_value()
    {
        var taken = Leased(new Register(), stamp: 1);
        _watch.LeftOf(Key, taken, now: 0);
        Assert.Equal(0, _watch.LeftOf(Key, new Register(), now: 10));
        Assert.Equal(1_031, _watch.LeftOf(Key, taken, now: 5_000));
    }

    private static Register Leased(Register held, ulong stamp) =>
        held.Apply(new Acquire("key", Anna, TimeSpan.FromSeconds(1)) { WriteId = new WriteId(Anna, stamp) }, isRepeated: false, now: 0).Next;
}
