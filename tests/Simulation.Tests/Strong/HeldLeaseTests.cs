using AkkaKv.Protocol;
using static AkkaKv.Simulation.Tests.StrongCluster;

namespace AkkaKv.Simulation.Tests;

/// <summary>What other clients can do to a held lease, and who gets it next.</summary>
public sealed class HeldLeaseTests
{
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(10);

    private readonly StrongCluster _cluster = new();

    private Simulation Simulation => _cluster.Simulation;

    [Fact]
    public void Put_should_neither_end_a_held_lease_nor_block_the_next_holder()
    {
        var (first, second) = (NewAcquire(), NewAcquire());
        var held = _cluster.Send<Acquired>(first);

        _cluster.Send<LeaseHeld>(new Put(Key, "value"));
        _cluster.Send<LeaseHeld>(new Put(Key, "updated") { Context = held.Context });
        var retried = _cluster.StampedPut("retried");
        _cluster.Retry<LeaseHeld>(retried);

        _cluster.Send<LeaseHeld>(second);
        Assert.Equal(held.FencingToken, _cluster.Send<Acquired>(first with { FencingToken = held.FencingToken }).FencingToken);
        _cluster.Send<Deleted>(new Release(Key, first.Holder));
        _cluster.Send<LeaseHeld>(retried);
        Assert.True(_cluster.Send<Acquired>(second).FencingToken > held.FencingToken);
    }

    [Fact]
    public void Transaction_should_delete_a_held_lease_but_not_store_a_value_in_it()
    {
        var token = _cluster.Send<Acquired>(NewAcquire()).FencingToken;

        var refusal = Assert.IsType<BadRequest>(Transact(new Put("other", "1"), new Put(Key, "value")));

        Assert.Contains("\"key\" is a held lock", refusal.Message, StringComparison.Ordinal);
        _cluster.Send<NotFound>(new Get("other"));
        _cluster.Send<LeaseHeld>(NewAcquire());
        Assert.IsType<Transacted>(Transact(new Delete(Key)));
        Simulation.Wait(100);
        Assert.True(_cluster.Send<Acquired>(NewAcquire()).FencingToken > token);
    }

    [Fact]
    public void Rejected_puts_should_not_extend_a_lease_and_a_stored_value_should_survive_an_acquire()
    {
        _cluster.Send<Acquired>(NewAcquire());
        Simulation.Wait(9_000);
        _cluster.Send<LeaseHeld>(new Put(Key, "early"));
        Simulation.Wait(2_000);

        _cluster.Send<Written>(new Put(Key, "value"));

        Assert.Equal(UnfitValueReason.NoLease, _cluster.Send<UnfitValue>(NewAcquire()).Reason);
        Assert.Equal("value", _cluster.Read());
    }

    /// <summary>The first poller acquires the lease again as soon as it has released it. The others poll much less often.</summary>
    [Fact]
    public void Pollers_without_a_holder_should_all_get_the_lease()
    {
        var wins = new int[3];
        var holders = 0;
        var isOver = false;
        Poll(poller: 0, pauseMilliseconds: 1);
        Poll(poller: 1, pauseMilliseconds: 700);
        Poll(poller: 2, pauseMilliseconds: 900);
        Simulation.Wait(30_000);
        isOver = true;

        Assert.All(wins, count => Assert.InRange(count, 10, int.MaxValue));

        void Poll(int poller, int pauseMilliseconds)
        {
            if (isOver) return;
            var acquire = NewAcquire();
            Submit(acquire, reply =>
            {
                if (reply is Acquired) Hold(acquire, poller, pauseMilliseconds);
                else Simulation.Events.After(1_000L * pauseMilliseconds, () => Poll(poller, pauseMilliseconds));
            });
        }

        void Hold(Acquire acquire, int poller, int pauseMilliseconds)
        {
            wins[poller]++;
            Assert.Equal(1, ++holders);
            Simulation.Events.After(100_000, () =>
            {
                holders--;
                var pause = poller == 0 ? 0 : 1_000L * pauseMilliseconds;
                Submit(new Release(Key, acquire.Holder), _ => Simulation.Events.After(pause, () => Poll(poller, pauseMilliseconds)));
            });
        }
    }

    [Fact]
    public void Canceled_attempt_should_not_get_the_lease_after_it_was_deferred()
    {
        var (first, second, canceled) = (NewAcquire(), NewAcquire(), NewAcquire());
        _cluster.Send<Acquired>(first);
        _cluster.Send<LeaseHeld>(NewAcquire());
        _cluster.Send<Deleted>(new Release(Key, first.Holder));
        _cluster.Send<Acquired>(second);
        ClientReply? reply = null;
        Submit(canceled, response => reply = response);
        Simulation.Wait(50);
        Assert.Null(reply);

        _cluster.Send<PreconditionFailed>(new Release(Key, canceled.Holder));
        _cluster.Send<Deleted>(new Release(Key, second.Holder));

        Assert.IsType<LeaseHeld>(reply);
        _cluster.Send<NotFound>(new Get(Key));
    }

    /// <summary>The pause begins before the renewal is read, or at several moments of its round.</summary>
    [Fact]
    public void Renewal_that_was_abandoned_during_a_pause_should_not_delay_the_next_holder()
    {
        for (var pauseAfterMicroseconds = 0; pauseAfterMicroseconds <= 3_000; pauseAfterMicroseconds += 250)
        {
            var cluster = new StrongCluster();
            var (simulation, node) = (cluster.Simulation, cluster.Owners[0]);
            var acquire = NewAcquire() with { Duration = TimeSpan.FromSeconds(2) };
            var renewal = acquire with { FencingToken = cluster.Send<Acquired>(acquire).FencingToken };
            var pauses = new PauseMonitor(intervalMilliseconds: 100);
            Tick(node, pauses);
            // No pause falls between router and coordinator, where only the simulation replaces the deadline with the remaining time.
            node.Later(600, () =>
            {
                if (pauses.Validate(renewal, TimeSpan.FromSeconds(5), Monotonic.Milliseconds(node.Time)) is not null) return;
                node.Router.Accept(renewal, new SimCaller(new Call { Request = renewal }, _ => { }), renewal.Duration);
                node.Sweep();
            });
            simulation.Events.After(pauseAfterMicroseconds, node.Pause);
            simulation.Wait(5_000);
            node.Resume();
            simulation.Wait((int)PauseMonitor.BacklogMilliseconds + 100);

            cluster.Send<Acquired>(NewAcquire());
        }
    }

    private static void Tick(SimNode node, PauseMonitor pauses)
    {
        pauses.Tick(Monotonic.Milliseconds(node.Time));
        node.Later(100_000, () => Tick(node, pauses));
    }

    private Acquire NewAcquire() => new(Key, Simulation.Chance.Guid(), Duration);

    private void Submit(ClientRequest request, Action<ClientReply> reply) =>
        Simulation.Submit(_cluster.Owners[0], new Call { Request = request with { Timeout = TimeSpan.FromSeconds(5) } }, reply);

    private ClientReply Transact(params ClientRequest[] operations)
    {
        var result = _cluster.Owners[0].Transactions.Handler.RunAsync(new Transact([], [.. operations]), TimeSpan.FromSeconds(5));
        Simulation.RunUntil(() => result.IsCompleted, "the transaction was answered");
        return result.GetAwaiter().GetResult();
    }
}
