using System.Collections.Concurrent;
using System.Threading.Channels;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>Lease renewal, loss and queuing, on a fake clock.</summary>
public sealed class LeaseTests : IAsyncDisposable
{
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(30);

    private readonly SteppedClock _time = new();
    private readonly InMemoryAkkaKv _kv;
    private readonly WatchedClient _watched;

    public LeaseTests()
    {
        _kv = new InMemoryAkkaKv(new AkkaKvOptions { TimeProvider = _time });
        _watched = new WatchedClient(_kv);
    }

    public async ValueTask DisposeAsync() => await _kv.DisposeAsync();

    [Fact]
    public async Task Lease_should_be_renewed_until_it_is_released()
    {
        await using (var lease = await _watched.AcquireAsync("lock", Duration))
        {
            Assert.IsType<Acquired>(await _watched.Responses.ReadAsync());
            // Longer than the duration.
            for (var third = 0; third < 5; third++)
            {
                await _time.IterateAsync(Duration / 3);
                Assert.Equal(lease.FencingToken, Assert.IsType<Acquired>(await _watched.Responses.ReadAsync()).FencingToken);
                Assert.True(lease.IsHeld);
                Assert.Null(await _kv.TryAcquireAsync("lock", Duration));
            }
        }

        Assert.IsType<Deleted>(await _watched.Responses.ReadAsync());
        await using var next = await _kv.TryAcquireAsync("lock", Duration);
        Assert.Equal(2, next!.FencingToken);
    }

    [Fact]
    public async Task Holder_that_cannot_reach_the_cluster_should_lose_its_lease_before_another_gets_it()
    {
        await using var lease = await _watched.AcquireAsync("lock", Duration);
        _watched.IsCutOff = true;
        var waiting = _kv.AcquireAsync("lock", Duration);
        await Eventually.HoldsAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromMilliseconds(100));
                Assert.True(lease.Lost.IsCancellationRequested || !waiting.IsCompleted);
                return waiting.IsCompleted;
            },
            "the lease runs out");
        Assert.False(lease.IsHeld);
        await using var next = await waiting;
        Assert.True(next.FencingToken > lease.FencingToken);
    }

    [Fact]
    public async Task Holder_that_was_paused_past_the_expiry_should_not_renew_its_lease()
    {
        var lease = await _watched.AcquireAsync("lock", Duration);
        Assert.IsType<Acquired>(await _watched.Responses.ReadAsync());

        // The timer of the first renewal fires only when the lease has already expired.
        _time.Advance(Duration);
        Assert.False(lease.IsHeld);
        await lease.DisposeAsync();

        Assert.True(lease.Lost.IsCancellationRequested);
        Assert.Equal([typeof(Acquire), typeof(Release)], _watched.Requests.Select(request => request.GetType()));
    }

    [Fact]
    public async Task Deleted_key_should_cost_its_holder_the_lease()
    {
        await using var lease = await _watched.AcquireAsync("lock", Duration);
        Assert.IsType<Acquired>(await _watched.Responses.ReadAsync());
        await _kv.DeleteAsync("lock");
        _time.Advance(Duration / 3);
        Assert.IsType<PreconditionFailed>(await Eventually.CompletesAsync(_watched.Responses.ReadAsync().AsTask(), "a renewal is sent"));
        await Eventually.HoldsAsync(() => lease.Lost.IsCancellationRequested, "the holder learns of it");
        Assert.False(lease.IsHeld);
    }

    [Fact]
    public async Task Wait_for_a_lease_should_end_on_timeout_or_cancellation()
    {
        await using var lease = await _kv.AcquireAsync("lock", TimeSpan.FromDays(1));
        using var stop = new CancellationTokenSource();
        var (limited, cancelled) = (_kv.TryAcquireAsync("lock", Duration, TimeSpan.FromSeconds(5)), _kv.AcquireAsync("lock", Duration, stop.Token));
        await Eventually.HoldsAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromMilliseconds(500));
                return limited.IsCompleted;
            },
            "the wait ends");
        Assert.Null(await limited);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
    }

    [Fact]
    public async Task Waiters_should_get_a_released_lease_in_order_without_waiting_for_a_poll()
    {
        var lease = await _kv.AcquireAsync("lock", Duration);
        var (first, second) = (_kv.AcquireAsync("lock", Duration), _kv.AcquireAsync("lock", Duration));

        // The clock stands still, so only a watch can wake the waiters.
        await lease.DisposeAsync();
        var next = await Eventually.CompletesAsync(first, "the first waiter is woken");
        Assert.False(second.IsCompleted);
        await next.DisposeAsync();

        await using var last = await Eventually.CompletesAsync(second, "the second waiter is woken");
        Assert.True(last.FencingToken > next.FencingToken);
    }

    [Fact]
    public async Task Released_lease_should_be_reserved_for_the_first_waiter_until_it_stops_polling()
    {
        var (first, second) = (Waiter(), Waiter());
        await using (await _kv.AcquireAsync("lock", Duration))
        {
            Assert.Equal(0, Assert.IsType<LeaseHeld>(await _kv.SendAsync(first)).WaitersAhead);
            _time.Advance(TimeSpan.FromSeconds(2));
            Assert.Equal(1, Assert.IsType<LeaseHeld>(await _kv.SendAsync(second)).WaitersAhead);
        }

        Assert.Equal(1, Assert.IsType<LeaseHeld>(await _kv.SendAsync(second)).WaitersAhead);
        Assert.Null(await _kv.TryAcquireAsync("lock", Duration));
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.IsType<Acquired>(await _kv.SendAsync(second));
    }

    [Fact]
    public async Task Callers_that_have_given_up_should_not_delay_a_waiter()
    {
        var (timedOut, canceled) = (Waiter(), Waiter());
        await using (await _kv.AcquireAsync("lock", Duration))
        {
            for (var attempt = 0; attempt < 5; attempt++) Assert.Null(await _kv.TryAcquireAsync("lock", Duration));
            Assert.IsType<LeaseHeld>(await _kv.SendAsync(timedOut));
            Assert.IsType<LeaseHeld>(await _kv.SendAsync(canceled));
            Assert.IsType<LeaseHeld>(await _kv.SendAsync(timedOut with { IsWaiting = false }));
            await _kv.SendAsync(new Release(canceled.Key, canceled.Holder));
        }

        Assert.IsType<Acquired>(await _kv.SendAsync(Waiter()));
    }

    private static Acquire Waiter() => new("lock"u8.ToArray(), Guid.NewGuid(), Duration) { IsWaiting = true };

    /// <summary>A client that records its requests and responses for the test.</summary>
    private sealed class WatchedClient(IAkkaKvClient inner) : IAkkaKvClient
    {
        private readonly Channel<ClientReply> _answers = Channel.CreateUnbounded<ClientReply>();

        public ChannelReader<ClientReply> Responses => _answers.Reader;

        public ConcurrentQueue<IClientRequest> Requests { get; } = new();

        public bool IsCutOff { get; set; }

        public AkkaKvOptions Options => inner.Options;

        public async Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default)
        {
            Requests.Enqueue(request);
            var answer = IsCutOff ? new NotEnoughReplicas(2, 0) : await inner.SendAsync(request, cancellationToken);
            await _answers.Writer.WriteAsync(answer, CancellationToken.None);
            return answer;
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
