using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using AkkaKv.Hosting;
using AkkaKv.Testing;

namespace AkkaKv.Protocol.Tests;

/// <summary>The Akka.Coordination lease with its default timeouts, on a fake clock.</summary>
public sealed class CoordinationLeaseTests : IAsyncLifetime, IDisposable
{
    private const string Key = "lock/akka/job";

    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(120);
    private static readonly AkkaKvLeaseOptions Options = new();

    private readonly SteppedClock _time = new();
    private readonly TestHosts _hosts = new();
    private readonly TaskCompletionSource<Exception> _lost = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private InMemoryAkkaKv _store = null!;
    private InterceptingClient _client = null!;
    private ActorSystem _system = null!;
    private AkkaKvCoordinationLease _lease = null!;

    public async Task InitializeAsync()
    {
        _store = InMemoryAkkaKv.WithStrongPrefixes(["lock/"], new AkkaKvOptions { TimeProvider = _time });
        _client = new InterceptingClient(_store);
        _system = await _hosts.StartAsync(_client, akka => akka.WithAkkaKvLease(Options));
        _lease = LeaseOf("job");
    }

    public Task DisposeAsync() => _hosts.StopAsync();

    public void Dispose() => _store.DisposeAsync().AsTask().GetAwaiter().GetResult();

    [Fact]
    public async Task Lease_should_have_one_owner_until_it_is_released()
    {
        var other = LeaseOf("job", owner: "other");
        Assert.All(await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => Task.Run(() => _lease.Acquire(_lost.SetResult)))), Assert.True);
        var token = _lease.FencingToken;
        Assert.Equal("owner", await _store.GetValueAsync<string>(Key));
        Assert.False(await other.Acquire());
        Assert.True(await other.Release());
        Assert.True(_lease.CheckLease());

        Assert.True(await _lease.Release());
        Assert.False(_lease.CheckLease());
        Assert.True(await other.Acquire());
        Assert.True(other.FencingToken > token);
        _time.Advance(Duration);
        Assert.False(_lost.Task.IsCompleted);
    }

    [Fact]
    public async Task Lease_should_be_renewed_until_its_key_is_deleted()
    {
        Assert.True(await _lease.Acquire(_lost.SetResult));
        var interval = _lease.Settings.TimeoutSettings.HeartbeatInterval;
        for (var elapsed = TimeSpan.Zero; elapsed <= Duration; elapsed += interval) await _time.IterateAsync(interval);
        Assert.True(_lease.CheckLease());
        Assert.False(await LeaseOf("job", owner: "other").Acquire());

        await _store.DeleteAsync(Key);
        _time.Advance(interval);
        await Eventually.CompletesAsync(_lost.Task, "the holder is notified");
        Assert.False(_lease.CheckLease());
    }

    [Fact]
    public async Task Holder_without_responses_should_be_notified_before_the_lease_expires()
    {
        Assert.True(await _lease.Acquire(_ => throw new FormatException()));
        Assert.True(await _lease.Acquire(_lost.SetResult));
        _client.Intercept = _ => new TaskCompletionSource<ClientReply>().Task;

        _time.Advance(Duration * 0.75);
        Assert.IsType<LeaseException>(await Eventually.CompletesAsync(_lost.Task, "the holder is notified"));
        Assert.False(_lease.CheckLease());

        // Not even the same owner can shorten the time that the old holder has to stop.
        _client.Intercept = null;
        _time.Advance(Duration * 0.24);
        Assert.False(await _lease.Acquire());
        _time.Advance(Duration * 0.02);
        Assert.True(await _lease.Acquire());
    }

    [Fact]
    public async Task Acquire_that_times_out_should_release_what_it_was_granted()
    {
        var granted = new TaskCompletionSource<ClientReply>();
        _client.Intercept = async request =>
        {
            var reply = await _store.SendAsync(request);
            if (request is not Acquire) return reply;
            granted.SetResult(reply);
            return await new TaskCompletionSource<ClientReply>().Task;
        };
        var acquiring = _lease.Acquire();
        Assert.IsType<Acquired>(await granted.Task);
        _time.Advance(_lease.Settings.TimeoutSettings.OperationTimeout);

        await Assert.ThrowsAsync<LeaseTimeoutException>(() => acquiring);
        Assert.False(_lease.CheckLease());
        Assert.Null(await _store.GetValueAsync<string>(Key));
    }

    [Fact]
    public async Task Failed_release_should_be_repeated_and_not_affect_the_next_acquisition()
    {
        Assert.True(await _lease.Acquire());
        IClientRequest delayed = null!;
        _client.Intercept = request =>
        {
            delayed = request;
            return Task.FromResult<ClientReply>(new RequestTimeout(0, 2));
        };
        Assert.False(await _lease.Release());
        Assert.False(_lease.CheckLease());

        _client.Intercept = null;
        Assert.True(await _lease.Acquire());
        Assert.IsType<PreconditionFailed>(await _store.SendAsync(Assert.IsType<Release>(delayed)));
        Assert.False(await LeaseOf("job", owner: "other").Acquire());
    }

    [Fact]
    public async Task Overlapping_calls_should_take_effect_in_call_order()
    {
        var gate = new TaskCompletionSource();
        _client.Intercept = async request =>
        {
            await gate.Task;
            return await _store.SendAsync(request);
        };
        Task<bool>[] calls = [_lease.Acquire(), _lease.Release(), _lease.Acquire(), _lease.Release()];
        gate.SetResult();

        Assert.All(await Task.WhenAll(calls), Assert.True);
        Assert.False(_lease.CheckLease());
        Assert.Null(await _store.GetValueAsync<string>(Key));
    }

    [Fact]
    public async Task Lease_should_expire_after_its_actor_system_terminates()
    {
        Assert.True(await _lease.Acquire());
        await _system.Terminate();
        await Eventually.HoldsAsync(() => !_lease.CheckLease(), "the renewals end");

        Assert.Null(await _store.TryAcquireAsync(Key, Duration));
        _time.Advance(Duration);
        await using var next = await _store.TryAcquireAsync(Key, Duration);
        Assert.NotNull(next);
        await Assert.ThrowsAsync<LeaseException>(_lease.Acquire);
    }

    [Fact]
    public async Task Singleton_that_outlives_its_release_should_keep_the_lease_and_stop_if_it_is_lost()
    {
        var manager = _system.ActorOf(Props.Create(() => new Manager()), "manager");
        var singleton = await manager.Ask<IActorRef>("singleton", Eventually.Limit);
        var lease = LeaseOf($"shop-singleton-{manager.Path}");
        Assert.True(await lease.Acquire());

        var releasing = lease.Release();
        _time.Advance(lease.Settings.TimeoutSettings.OperationTimeout);
        Assert.False(await releasing);
        Assert.False(await LeaseOf(lease.Settings.LeaseName, owner: "other").Acquire());

        _client.Intercept = _ => Task.FromResult<ClientReply>(new NotEnoughReplicas(2, 1));
        _time.Advance(Duration * 0.75);
        await Eventually.CompletesAsync(singleton.WatchAsync(), "the singleton stops");
    }

    [Fact]
    public async Task Ordinary_key_should_be_refused_at_startup_or_else_on_first_use()
    {
        var ordinary = new AkkaKvLeaseOptions { KeyPrefix = "plain/" };
        var atStartup = await Assert.ThrowsAsync<ConfigurationException>(() => _hosts.StartAsync(_client, akka => akka.WithAkkaKvLease(ordinary)));
        Assert.Contains("need a strong key", atStartup.Message, StringComparison.Ordinal);

        _store.FailNext(new NotEnoughReplicas(2, 1));
        _system = await _hosts.StartAsync(_client, akka => akka.WithAkkaKvLease(ordinary));
        var onUse = await Assert.ThrowsAsync<LeaseException>(LeaseOf("job").Acquire);
        Assert.Contains("'plain/job'", onUse.Message, StringComparison.Ordinal);
        Assert.Contains("need a strong key", onUse.Message, StringComparison.Ordinal);
    }

    private AkkaKvCoordinationLease LeaseOf(string name, string owner = "owner") =>
        (AkkaKvCoordinationLease)LeaseProvider.Get(_system).GetLease(name, Options.ConfigPath, owner);

    /// <summary>Has a named child, as Akka's singleton manager does.</summary>
    private sealed class Manager : ReceiveActor
    {
        public Manager() => Receive<string>(name => Sender.Tell(Context.ActorOf(Props.Empty, name)));
    }
}
