using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Which caller gets a contended lease.</summary>
public sealed class LeaseArbiterTests
{
    private static readonly byte[] Key = RowKey.Of("lock"u8);

    private LeaseArbiter _arbiter = new(minimumToken: 1);
    private Register _register = new();
    private long _now;
    private ulong _stamp;
    private int _callers;

    [Fact]
    public void Waiters_should_be_served_in_order_of_arrival_whichever_polls_first()
    {
        var holder = Take(Caller());
        var waiters = Enumerable.Range(0, 50).Select(_ => Caller(isWaiting: true)).ToList();
        Assert.Equal(Enumerable.Range(0, 50), waiters.Select(waiter => Refuse(waiter).WaitersAhead).ToList());
        foreach (var (place, next) in waiters.Index())
        {
            Release(holder);
            Refuse(Caller());
            foreach (var later in waiters.Skip(place + 1).Reverse()) Refuse(later);
            holder = Take(next);
            // The queue never delays a renewal.
            Take(holder);
        }
    }

    [Fact]
    public void Poller_that_keeps_its_holder_id_should_get_its_turn()
    {
        var (holder, poller) = (Take(Caller()), Caller());
        Refuse(poller);
        Refuse(poller);
        Release(holder);
        Refuse(holder);
        Take(poller);
    }

    [Fact]
    public void Anonymous_pollers_should_get_a_turn_between_waiters()
    {
        var (holder, waiter) = (Take(Caller()), Caller(isWaiting: true));
        for (var poll = 0; poll < 3; poll++) Refuse(Caller());
        Release(holder);
        Refuse(waiter);
        Release(Take(Caller()));
        Refuse(Caller());
        Take(waiter);
    }

    [Fact]
    public void Callers_that_are_gone_should_not_reserve_the_lease()
    {
        var holder = Take(Caller());
        var (crashed, timedOut, cancelled) = (Caller(isWaiting: true), Caller(isWaiting: true), Caller(isWaiting: true));
        Refuse(crashed);
        _now += LeaseQueues.SilenceMilliseconds;
        Refuse(timedOut);
        Refuse(timedOut with { IsWaiting = false });
        Refuse(cancelled);
        Release(cancelled);
        Refuse(Caller());
        Release(holder);
        Take(Caller());
    }

    [Fact]
    public void Queue_should_be_bounded_and_prefer_waiters_to_single_attempts()
    {
        Take(Caller());
        foreach (var isWaiting in new[] { false, true })
        {
            for (var caller = 0; caller < 2 * LeaseQueues.PlacesPerKey; caller++) Refuse(Caller(isWaiting));
        }

        Assert.Equal(LeaseQueues.PlacesPerKey, Refuse(Caller(isWaiting: true)).WaitersAhead);
    }

    [Fact]
    public void Restarted_coordinator_should_explain_why_it_waits_for_the_full_duration()
    {
        Take(Caller());
        Assert.False(Refuse(Caller()).IsAgeUnknown);
        (_arbiter, _now) = (new LeaseArbiter(minimumToken: 1), 1_000_000);
        var refusal = Refuse(Caller());
        Assert.Contains("after a restart", refusal.Message, StringComparison.Ordinal);
        _now += (long)refusal.RunsOutIn.TotalMilliseconds;
        Take(Caller());
    }

    private Acquire Caller(bool isWaiting = false) =>
        new("lock", new Guid(++_callers, 0, 0, new byte[8]), TimeSpan.FromSeconds(30)) { IsWaiting = isWaiting };

    private Acquire Take(Acquire caller)
    {
        Assert.IsType<Acquired>(Send(caller));
        return caller;
    }

    private LeaseHeld Refuse(Acquire caller) => Assert.IsType<LeaseHeld>(Send(caller));

    private void Release(Acquire caller) => Send(new Release("lock", caller.Holder));

    private ClientReply Send(WriteRequest request)
    {
        var call = new RegisterCall(request with { WriteId = new WriteId(Guid.Empty, ++_stamp) }, _ => { });
        (_register, var reply) = _arbiter.Apply(Key, call, _register, wallTime: 0, _now);
        _arbiter.Decided(Key, request, reply, _now);
        return reply;
    }
}
