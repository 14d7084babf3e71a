using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;
using AkkaKv.Protocol;
using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>The in-memory client: its parity with real nodes, and its fault injection.</summary>
[Collection(SharedCluster.Name)]
public sealed class InMemoryAkkaKvTests(SharedCluster shared)
{
    [Fact]
    public async Task Carts_of_two_partitioned_writers_should_be_merged()
    {
        await using var kv = new InMemoryAkkaKv();
        await using (var other = kv.Partition())
            await Task.WhenAll(kv.PutAsync("cart/7", new Cart(["apple"])), other.PutAsync("cart/7", new Cart(["pear"])));
        kv.FailNext(new NotEnoughReplicas(2, 1));
        await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => kv.GetValueAsync<Cart>("cart/7"));
        Assert.Equal(["apple", "pear", "plum"], (await kv.UpdateAsync<Cart>("cart/7", cart => new(cart!.Items.Add("plum")))).Items);
        Assert.Single((await kv.GetEntryAsync<Cart>("cart/7")).Siblings);
    }

    [Fact]
    public async Task Write_with_an_unknown_outcome_should_take_effect_once_when_it_is_retried()
    {
        await using var kv = new InMemoryAkkaKv();
        foreach (var takesEffect in new[] { true, false })
        {
            await kv.DeleteAsync("name");
            kv.FailNext(new RequestTimeout(0, 2), takesEffect);
            var timeout = await Assert.ThrowsAsync<AkkaKvTimeoutException>(() => kv.PutIfAbsentAsync("name", "john"));
            Assert.Equal(takesEffect, (await kv.GetEntryAsync<string>("name")).Exists);
            Assert.IsType<Written>(await kv.SendAsync(timeout.Retry!));
            Assert.Equal("john", await kv.GetValueAsync<string>("name"));
        }
    }

    [Fact]
    public async Task Addition_with_an_unknown_outcome_should_count_once_when_it_is_retried()
    {
        await using var kv = new InMemoryAkkaKv();
        Assert.Equal(5, await kv.AddAsync("visits", 5));
        kv.FailNext(new RequestTimeout(0, 2), takesEffect: true);
        var timeout = await Assert.ThrowsAsync<AkkaKvTimeoutException>(() => kv.AddAsync("visits"));
        Assert.Equal(8, await kv.AddAsync("visits", 2));
        Assert.Equal(6, Assert.IsType<Added>(await kv.SendAsync(timeout.Retry!)).Number);
        Assert.Equal(8, await kv.GetValueAsync<long>("visits"));

        await kv.PutAsync("visits", "many");
        var refused = await Assert.ThrowsAsync<AkkaKvException>(() => kv.AddAsync("visits"));
        Assert.Equal(new UnfitValue(UnfitValueReason.NoNumber), refused.Failure);
    }

    [Fact]
    public async Task Value_should_expire_on_the_fake_clock()
    {
        var time = new FakeTimeProvider(DateTimeOffset.UnixEpoch.AddYears(56));
        await using var kv = new InMemoryAkkaKv(new AkkaKvOptions { TimeProvider = time });
        await kv.PutAsync("session", "1", new() { TimeToLive = TimeSpan.FromMinutes(20) });
        time.Advance(TimeSpan.FromMinutes(19));
        await kv.UpdateAsync<int>("session", visits => visits + 1, Math.Max);
        Assert.Equal(2, await kv.GetValueAsync<int>("session"));
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.False((await kv.GetEntryAsync<int>("session")).Exists);
        Assert.True(await kv.PutIfAbsentAsync("session", "1"));
    }

    [Fact]
    public async Task Bulk_load_should_survive_a_brief_outage_and_fail_on_a_long_one()
    {
        var time = new FakeTimeProvider();
        await using var kv = new InMemoryAkkaKv(new AkkaKvOptions { TimeProvider = time });
        kv.FailNext(new Overloaded(TimeSpan.FromMilliseconds(50)));
        kv.FailNext(new RequestTimeout(0, 2), takesEffect: true);
        Assert.Equal(2500, await PassingAsync(time, kv.PutManyAsync(Enumerable.Range(0, 2500).Select(number => KeyValuePair.Create($"{number}", number)))));
        var read = 0;
        await foreach (var entry in kv.ScanAsync<int>("")) read += entry.Key == entry.Value.ToString(CultureInfo.InvariantCulture) ? 1 : 0;
        Assert.Equal(2500, read);

        for (var failures = 0; failures < 1000; failures++) kv.FailNext(new NotEnoughReplicas(2, 1));
        var failure = await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => PassingAsync(time, kv.PutManyAsync([KeyValuePair.Create("late", 1)])));
        Assert.Equal("late", failure.Key);
    }

    [Fact]
    public async Task Type_without_generated_json_should_be_reported_with_the_fix()
    {
        await using var kv = new InMemoryAkkaKv(new AkkaKvOptions { Serializer = AkkaKvSerializer.Json(GeneratedJson.Default.Options) });
        await kv.PutAsync("user", new KnownUser("john"));
        Assert.Equal("john", (await kv.GetValueAsync<KnownUser>("user"))!.Name);
        var missing = await Assert.ThrowsAsync<NotSupportedException>(() => kv.PutAsync("cart", new Cart([])));
        Assert.Contains("[JsonSerializable(typeof(Cart))]", missing.Message, StringComparison.Ordinal);
    }

    /// <summary>The same requests, some using earlier contexts and ETags, get the same responses in memory and from a node.</summary>
    [Fact]
    public async Task In_memory_store_should_respond_like_a_node()
    {
        var seed = Environment.GetEnvironmentVariable("AKKAKV_SEED") is { } given ? int.Parse(given, CultureInfo.InvariantCulture) : Random.Shared.Next();
        var random = new Random(seed);
        await using var memory = new InMemoryAkkaKv();
        await using var nodes = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [shared.Http.Address.ToString()], Timeout = Eventually.Limit });
        IAkkaKvClient[] both = [memory, nodes];
        var seen = new List<AkkaKvEntry<string>[]>();
        for (var step = 0; step < 100; step++)
        {
            var key = $"both/{seed}/{random.Next(3)}";
            var (choice, value) = (random.Next(8), $"value {step}");
            // An ETag identifies the writes of one key, so two keys may happen to have the same one.
            var (earlier, kept) = (seen.Count == 0 ? null : seen[random.Next(seen.Count)], seen.LastOrDefault(one => one[0].Key == key));
            var answers = new List<string>();
            var entries = new List<AkkaKvEntry<string>>();
            foreach (var (place, kv) in both.Index())
            {
                var options = choice switch
                {
                    0 or 1 when earlier is not null => new AkkaKvWriteOptions { Context = earlier[place].Context },
                    2 when kept is not null => new AkkaKvWriteOptions { IfMatch = kept[place].ETag },
                    _ => null,
                };
                answers.Add(await AnswerAsync(async () => choice switch
                {
                    3 => (await kv.PutIfAbsentAsync(key, value)).ToString(),
                    4 => (await kv.DeleteAsync(key, options)).UnseenReplaced.ToString(CultureInfo.InvariantCulture),
                    5 => await kv.UpdateAsync<string>(key, text => $"{text?.Length} {value}", (one, other) => one + other),
                    _ => (await kv.PutAsync(key, value, options)).UnseenReplaced.ToString(CultureInfo.InvariantCulture),
                }));
                entries.Add(await kv.GetEntryAsync<string>(key));
                answers[^1] += $": {string.Join(" | ", entries[^1].Siblings)}";
            }

            Assert.True(answers[0] == answers[1], $"AKKAKV_SEED={seed}, step {step}, {key}, choice {choice}: '{answers[0]}' in memory, '{answers[1]}' of nodes");
            seen.Add([.. entries]);
        }
    }

    private static async Task<string> AnswerAsync(Func<Task<string>> request)
    {
        try
        {
            return await request();
        }
        catch (AkkaKvException e)
        {
            return e.Failure.Error;
        }
    }

    /// <summary>Advances the clock until the task completes.</summary>
    private static async Task<T> PassingAsync<T>(FakeTimeProvider time, Task<T> task)
    {
        await Eventually.HoldsAsync(
            () =>
            {
                time.Advance(TimeSpan.FromMilliseconds(200));
                return task.IsCompleted;
            },
            "the load ends");
        return await task;
    }

    private sealed record Cart(ImmutableSortedSet<string> Items) : IMergeable<Cart>
    {
        public Cart Merge(Cart other) => new(Items.Union(other.Items));
    }
}

internal sealed record KnownUser(string Name);

[JsonSerializable(typeof(KnownUser))]
internal sealed partial class GeneratedJson : JsonSerializerContext;
