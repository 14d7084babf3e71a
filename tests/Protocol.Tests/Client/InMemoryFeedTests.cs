using System.Collections.Concurrent;
using AkkaKv.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Protocol.Tests;

/// <summary>The feed processor with real threads, leases and hosts. The simulation covers its faults.</summary>
public sealed class InMemoryFeedTests
{
    private static readonly AkkaKvFeedOptions OneRange = new() { Ranges = 1 };
    private static readonly AkkaKvFeedOptions FromNow = new() { StartsFromNow = true };

    private readonly AkkaKvDeclarations _feed = new AkkaKvDeclarations().Feed("item/", TimeSpan.FromHours(1));
    private readonly ConcurrentDictionary<string, int> _copy = new();

    [Fact]
    public async Task Listing_should_resume_after_handlers_that_return_when_they_are_canceled()
    {
        const int Keys = 700;
        await using var kv = InMemoryAkkaKv.WithDeclarations(_feed);
        for (var number = 0; number < Keys; number++) await kv.PutAsync($"item/{number}", number);

        foreach (var limit in (int[])[3, 300, 300, 300])
        {
            using var stop = new CancellationTokenSource();
            var left = limit;
            var processor = new AkkaKvFeedProcessor<int>(kv, "copy", "item/", async (batch, _) =>
            {
                foreach (var change in batch.Changes.TakeWhile(_ => left > 0))
                {
                    if (change.Kind == AkkaKvChangeKind.Put) _copy[change.Key] = change.Value;
                    else _copy[change.Kind.ToString()] = 0;
                    left = change.Kind == AkkaKvChangeKind.CaughtUp ? 0 : left - 1;
                }

                if (left == 0) await stop.CancelAsync();
            }, OneRange);
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => processor.RunAsync(stop.Token).WaitAsync(Eventually.Limit));
        }

        Assert.Equal(Keys + 1, _copy.Count);
        Assert.Contains(nameof(AkkaKvChangeKind.CaughtUp), _copy.Keys);
    }

    [Fact]
    public async Task Handler_that_returns_when_its_host_begins_to_stop_should_get_its_batch_again()
    {
        await using var kv = InMemoryAkkaKv.WithDeclarations(_feed);
        await kv.PutAsync("item/1", 1);
        using var first = HostOf(services =>
            services.AddSingleton<IAkkaKvClient>(kv).AddAkkaKvFeedProcessor<int>("copy", "item/", StopHost, OneRange));
        await first.StartAsync();
        await Eventually.CompletesAsync(first.WaitForShutdownAsync(), "the handler has stopped the host");

        using var second = HostOf(services => AddCopy(services.AddSingleton<IAkkaKvClient>(kv), OneRange));
        await second.StartAsync();

        await Eventually.HoldsAsync(() => _copy.ContainsKey("item/1"), "the batch is delivered again");
        await second.StopAsync();

        static Task StopHost(IServiceProvider services, AkkaKvFeedBatch<int> batch, CancellationToken stop)
        {
            services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
            return Task.CompletedTask;
        }
    }

    [Theory]
    [InlineData("client declarations processor")]
    [InlineData("client processor declarations")]
    [InlineData("processor client declarations")]
    public async Task Start_should_be_fixed_before_the_host_has_started_in_any_order_of_registration(string order)
    {
        await using var kv = new InMemoryAkkaKv();
        await kv.PutAsync("item/old", 0);
        using var host = HostOf(services =>
        {
            foreach (var part in order.Split(' '))
            {
                if (part == "client") services.AddKeyedSingleton<IAkkaKvClient>("orders", kv);
                if (part == "declarations") services.AddAkkaKvDeclarations(_feed, connectionName: "orders");
                if (part == "processor") AddCopy(services, FromNow, connectionName: "orders");
            }
        });

        await host.StartAsync();
        for (var number = 0; number < 30; number++) await kv.PutAsync($"item/{number}", number);

        await Eventually.HoldsAsync(() => Enumerable.Range(0, 30).All(number => _copy.ContainsKey($"item/{number}")), "all writes arrive");
        await host.StopAsync();
        Assert.DoesNotContain("item/old", _copy.Keys);
    }

    [Fact]
    public async Task Host_should_not_start_without_a_feed_for_its_consumer()
    {
        await using var kv = new InMemoryAkkaKv(new AkkaKvOptions { TimeProvider = new FakeTimeProvider() });
        using var host = HostOf(services => AddCopy(services.AddSingleton<IAkkaKvClient>(kv), OneRange));
        // An embedded node is not ready at first.
        kv.FailNext(new NotReady("it is starting"));

        var error = await Assert.ThrowsAsync<AkkaKvDeclarationException>(() => host.StartAsync());

        Assert.Contains("The consumer 'copy' needs it", error.Message, StringComparison.Ordinal);
        Assert.Contains("akkakv cluster feed item/ 24h", error.Commands);
    }

    [Fact]
    public async Task Host_should_start_while_the_checkpoints_are_unreachable()
    {
        await using var kv = InMemoryAkkaKv.WithDeclarations(_feed);
        await using var minority = kv.Partition();
        using var host = HostOf(services => AddCopy(services.AddSingleton(minority), OneRange));

        await Eventually.CompletesAsync(host.StartAsync(), "the host starts");

        Assert.False(host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.IsCancellationRequested);
        await host.StopAsync();
    }

    [Fact]
    public async Task Corrected_value_should_free_its_consumer()
    {
        await using var kv = InMemoryAkkaKv.WithDeclarations(_feed);
        await kv.PutAsync("item/1", "not a number");
        var calls = 0;
        using var host = HostOf(services =>
            services.AddSingleton<IAkkaKvClient>(kv).AddAkkaKvFeedProcessor<int>("copy", "item/", CountAsync, OneRange));
        await host.StartAsync();
        await Eventually.HoldsAsync(() => calls > 0, "the handler has received the invalid value");

        await kv.PutAsync("item/1", 1);

        await Eventually.HoldsAsync(() => _copy.ContainsKey("item/1"), "the corrected value arrives");
        await host.StopAsync();

        Task CountAsync(IServiceProvider services, AkkaKvFeedBatch<int> batch, CancellationToken stop)
        {
            Interlocked.Increment(ref calls);
            return ApplyAsync(batch);
        }
    }

    [Fact]
    public async Task Siblings_should_stall_a_handler_that_reads_the_value_until_a_write_resolves_them()
    {
        await using var kv = InMemoryAkkaKv.WithDeclarations(_feed);
        await using (var minority = kv.Partition())
        {
            await kv.PutAsync("item/1", 1);
            await minority.PutAsync("item/1", 2);
        }

        var siblings = 0;
        using var host = HostOf(services =>
            services.AddSingleton<IAkkaKvClient>(kv).AddAkkaKvFeedProcessor<int>("copy", "item/", CountAsync, OneRange));
        await host.StartAsync();
        await Eventually.HoldsAsync(() => siblings >= 4, "the handler has received both siblings twice");
        Assert.Empty(_copy);

        await kv.PutAsync("item/1", 3);

        await Eventually.HoldsAsync(() => _copy.GetValueOrDefault("item/1") == 3, "the resolved value arrives");
        await host.StopAsync();

        Task CountAsync(IServiceProvider services, AkkaKvFeedBatch<int> batch, CancellationToken stop)
        {
            Interlocked.Add(ref siblings, batch.Changes.Sum(change => change.Entry.Siblings.Count));
            return ApplyAsync(batch);
        }
    }

    [Fact]
    public async Task Handler_that_blocks_its_thread_should_not_delay_other_ranges()
    {
        await using var kv = InMemoryAkkaKv.WithDeclarations(_feed);
        using var release = new ManualResetEventSlim();
        using var stop = new CancellationTokenSource();
        var ranges = new ConcurrentDictionary<int, bool>();
        var running = new AkkaKvFeedProcessor<int>(kv, "copy", "item/", (batch, _) =>
        {
            ranges[batch.Range] = true;
            if (batch.Range == 0) release.Wait(CancellationToken.None);
            return Task.CompletedTask;
        }).RunAsync(stop.Token);

        await Eventually.HoldsAsync(() => ranges.Count == 8, "all ranges have caught up");
        await stop.CancelAsync();
        await Eventually.HoldsAsync(() => IsFreeAsync(range: 1), "another range is released");
        Assert.False(await IsFreeAsync(range: 0));
        release.Set();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);

        async Task<bool> IsFreeAsync(int range)
        {
            await using var lease = await kv.TryAcquireAsync(ConsumerKeys.LockOf("copy", range), TimeSpan.FromSeconds(5));
            return lease is not null;
        }
    }

    private static IHost HostOf(Action<IServiceCollection> register)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        register(builder.Services);
        return builder.Build();
    }

    private void AddCopy(IServiceCollection services, AkkaKvFeedOptions options, string? connectionName = null) =>
        services.AddAkkaKvFeedProcessor<int>("copy", "item/", (_, batch, _) => ApplyAsync(batch), options, connectionName);

    private Task ApplyAsync(AkkaKvFeedBatch<int> batch)
    {
        foreach (var change in batch.Changes.Where(change => change.Kind == AkkaKvChangeKind.Put)) _copy[change.Key] = change.Value;
        return Task.CompletedTask;
    }
}
