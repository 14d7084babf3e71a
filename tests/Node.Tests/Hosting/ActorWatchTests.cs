using System.Runtime.CompilerServices;
using System.Text;
using Akka.Actor;
using Akka.TestKit.Xunit2;
using AkkaKv.Hosting;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>Watches whose subscriber is an actor.</summary>
[Collection(SharedCluster.Name)]
public sealed class ActorWatchTests(SharedCluster shared) : TestKit("""
    akka { actor.provider = remote, loglevel = OFF, stdout-loglevel = OFF, test.single-expect-default = 60s }
    akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
    """)
{
    [Fact]
    public async Task Remote_actor_should_watch_a_key_through_the_router()
    {
        AkkaKvSerialization.AddTo(Sys);
        var (key, router) = ($"{Guid.NewGuid()}", Sys.ActorSelection($"akka.tcp://akkakv@127.0.0.1:{shared.Cluster[1].Port}/user/kv"));
        router.Tell(new WatchKeys(key) { Id = "one" }, TestActor);
        Assert.IsType<WatchCaughtUp>(Assert.Single(await NextAsync("one", router)));
        await shared.Http.PutAsync($"/kv/{key}", "john");
        Assert.Equal("john", ValueOf(await NextAsync("one", router)));

        router.Tell(new WatchKeys(key) { Id = "one", ResumeToken = "nonsense" }, TestActor);
        await FishForMessageAsync<WatchUpdate>(update => update is { Id: "one", Reply: BadRequest });
    }

    [Fact]
    public async Task Slow_subscriber_should_get_one_update_at_a_time()
    {
        await using var kv = new InMemoryAkkaKv();
        var actor = Sys.ActorOf(ClientActor.Props(kv));
        actor.Tell(new WatchKeys("a"), TestActor);
        await ExpectMsgAsync<WatchUpdate>();
        for (var value = 1; value <= 1000; value++) await kv.PutAsync("a", $"{value}");

        actor.Tell(new ContinueWatch(), TestActor);
        Assert.Equal("1000", ValueOf(await NextAsync("", actor)));
    }

    [Fact]
    public async Task Watch_should_end_when_it_is_canceled_or_replaced_or_its_subscriber_stops()
    {
        await using var kv = new CountingClient();
        var (actor, subscriber) = (Sys.ActorOf(ClientActor.Props(kv)), CreateTestProbe());
        foreach (var id in new[] { "a", "b", "b" })
        {
            actor.Tell(new WatchKeys("key") { Id = id }, subscriber);
            await subscriber.ExpectMsgAsync<WatchUpdate>(update => update.Id == id);
        }

        await Eventually.HoldsAsync(() => kv.Watches == 2, "the second watch is replaced");
        actor.Tell(new CancelWatch("a"), subscriber);
        await Eventually.HoldsAsync(() => kv.Watches == 1, "the first watch is canceled");
        Sys.Stop(subscriber);
        await Eventually.HoldsAsync(() => kv.Watches == 0, "the last watch ends with its subscriber");
    }

    [Fact]
    public async Task Update_that_races_with_the_replacement_of_its_watch_should_be_dropped()
    {
        var late = new TaskCompletionSource();
        IActorRef actor = null!;
        await using var kv = new CountingClient { Script = WatchAsync };
        actor = Sys.ActorOf(SubscriptionsActor.Props(kv));

        actor.Tell(new WatchKeys("old") { Id = "replaced" }, TestActor);
        actor.Tell(new WatchKeys("other"), TestActor);

        foreach (var key in new[] { "other", "new" })
            Assert.Equal(key, Assert.IsType<WatchBatch>((await ExpectMsgAsync<WatchUpdate>()).Reply).ResumeToken);

        // The old watch gets its batch while the actor is starting the other watch and has the replacement in its mailbox.
        async IAsyncEnumerable<WatchBatch> WatchAsync(WatchKeys request)
        {
            var key = Encoding.UTF8.GetString(request.Key.Span);
            if (key == "old") await late.Task.ConfigureAwait(false);
            if (key == "other")
            {
                actor.Tell(new WatchKeys("new") { Id = "replaced" }, TestActor);
                late.SetResult();
            }

            yield return new WatchBatch([], key);
        }
    }

    private static string ValueOf(IEnumerable<WatchEvent> events) =>
        Encoding.UTF8.GetString(Assert.IsType<KeyChanged>(Assert.Single(events)).Row.Value.Span);

    /// <summary>Acknowledges updates until one has events.</summary>
    private async Task<IEnumerable<WatchEvent>> NextAsync(string id, ICanTell source)
    {
        while (true)
        {
            var batch = Assert.IsType<WatchBatch>((await ExpectMsgAsync<WatchUpdate>(update => update.Id == id)).Reply);
            source.Tell(new ContinueWatch(id), TestActor);
            if (!batch.Events.IsEmpty) return batch.Events;
        }
    }

    private sealed class CountingClient : IAkkaKvClient
    {
        private readonly InMemoryAkkaKv _inner = new();
        private int _watches;

        public int Watches => Volatile.Read(ref _watches);

        /// <summary>Replaces the watches of the store.</summary>
        public Func<WatchKeys, IAsyncEnumerable<WatchBatch>>? Script { get; init; }

        public AkkaKvOptions Options => _inner.Options;

        public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default) =>
            _inner.SendAsync(request, cancellationToken);

        public async IAsyncEnumerable<WatchBatch> WatchAsync(WatchKeys request, [EnumeratorCancellation] CancellationToken cancellationToken = default)
        {
            Interlocked.Increment(ref _watches);
            try
            {
                await foreach (var batch in Script?.Invoke(request) ?? _inner.WatchAsync(request, cancellationToken)) yield return batch;
            }
            finally
            {
                Interlocked.Decrement(ref _watches);
            }
        }

        public ValueTask DisposeAsync() => _inner.DisposeAsync();
    }
}
