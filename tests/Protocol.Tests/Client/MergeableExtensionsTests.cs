using System.Buffers;
using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Protocol.Tests;

/// <summary>The typed methods for counters, sets and maps, on the in-memory store.</summary>
public sealed class MergeableExtensionsTests
{
    [Fact]
    public async Task Changes_on_both_sides_of_a_partition_should_be_merged()
    {
        await using var kv = new InMemoryAkkaKv();
        await kv.IncrementAsync("counter", 10);
        await kv.UpdateSetAsync("set", add: ["kept", "removed"], remove: []);
        await using (var other = kv.Partition())
        {
            await kv.IncrementAsync("counter");
            await other.IncrementAsync("counter", -4);
            await kv.UpdateSetAsync("set", add: ["left"], remove: ["kept", "removed"]);
            await other.UpdateSetAsync("set", add: ["kept", "right"], remove: []);
            await kv.SetFieldAsync("map", "color", "red");
            await other.SetFieldAsync("map", "color", "blue");
        }

        Assert.Equal(7, await kv.GetCounterAsync("counter"));
        Assert.Equal(["kept", "left", "right"], (await kv.GetSetAsync("set")).ToArray());
        Assert.Equal("blue", (await kv.GetMapAsync<string>("map"))["color"]);
    }

    [Theory]
    [InlineData("ordinary")]
    [InlineData("strong")]
    public async Task Repetition_of_a_timeout_should_count_once(string key)
    {
        await using var kv = InMemoryAkkaKv.WithStrongPrefixes(["strong"]);
        kv.FailNext(new RequestTimeout(1, 2), takesEffect: true);
        var timeout = await Assert.ThrowsAsync<AkkaKvTimeoutException>(() => kv.IncrementAsync(key, 5));
        await kv.IncrementAsync(key);

        Assert.IsType<Updated>(await kv.SendAsync(timeout.Retry!));

        Assert.Equal(6, await kv.GetCounterAsync(key));
    }

    [Theory]
    [InlineData("ordinary")]
    [InlineData("strong")]
    public async Task Change_without_a_ttl_should_keep_the_expiry(string key)
    {
        var time = new FakeTimeProvider();
        await using var kv = InMemoryAkkaKv.WithStrongPrefixes(["strong"], new AkkaKvOptions { TimeProvider = time });
        await kv.IncrementAsync(key, 1, new AkkaKvWriteOptions { TimeToLive = TimeSpan.FromSeconds(10) });
        time.Advance(TimeSpan.FromSeconds(6));
        await kv.IncrementAsync(key);
        Assert.Equal(2, await kv.GetCounterAsync(key));

        time.Advance(TimeSpan.FromSeconds(6));
        await kv.IncrementAsync(key, 7);

        Assert.Equal(7, await kv.GetCounterAsync(key));
    }

    [Theory]
    [InlineData("ordinary", false, 1)]
    [InlineData("strong", false, 1)]
    [InlineData("ordinary", true, 3)]
    [InlineData("strong", true, 3)]
    public async Task Counter_with_a_ttl_should_have_a_fixed_window_unless_it_is_extended(string key, bool extends, long expected)
    {
        var time = new FakeTimeProvider();
        await using var kv = InMemoryAkkaKv.WithStrongPrefixes(["strong"], new AkkaKvOptions { TimeProvider = time });
        var window = TimeSpan.FromSeconds(10);

        for (var call = 0; call < 3; call++)
        {
            time.Advance(TimeSpan.FromSeconds(6));
            await kv.IncrementAsync(key, 1, new AkkaKvWriteOptions { TimeToLive = window, ExtendsExpiry = extends });
            await kv.SendAsync(new UpdateCounter($"{key}/message", 1) { TimeToLive = window });
        }

        Assert.Equal(expected, await kv.GetCounterAsync(key));
        Assert.Equal(1, await kv.GetCounterAsync($"{key}/message"));
    }

    [Fact]
    public async Task Increment_with_a_ttl_should_return_the_sum_of_its_window()
    {
        var time = new FakeTimeProvider();
        await using var kv = new InMemoryAkkaKv(new AkkaKvOptions { TimeProvider = time });
        List<long> sums = [];

        for (var call = 0; call < 3; call++)
        {
            sums.Add(await kv.IncrementAsync("requests", 1, TimeSpan.FromSeconds(10)));
            time.Advance(TimeSpan.FromSeconds(6));
        }

        Assert.Equal([1, 2, 1], sums);
    }

    [Fact]
    public async Task Options_should_reach_the_request()
    {
        await using var store = new InMemoryAkkaKv();
        List<IClientRequest> sent = [];
        await using var kv = new InterceptingClient(store)
        {
            Intercept = request =>
            {
                sent.Add(request);
                return store.SendAsync(request);
            },
        };
        var options = new AkkaKvWriteOptions { Consistency = Consistency.All, IsStrict = true, Timeout = TimeSpan.FromSeconds(3) };

        await kv.RemoveFieldAsync("map", "name", options);
        await Assert.ThrowsAsync<ArgumentException>(() => kv.IncrementAsync("counter", 1, new AkkaKvWriteOptions { IfMatch = "" }));

        var update = Assert.IsType<UpdateMap>(Assert.Single(sent));
        Assert.Equal((Consistency.All, true, options.Timeout, true), (update.W, update.IsStrict, update.Timeout, update.OmitsMetadata));
    }

    [Fact]
    public async Task Values_should_be_json_whatever_the_serializer()
    {
        await using var kv = new InMemoryAkkaKv(new AkkaKvOptions { Serializer = new RejectingSerializer() });
        await kv.IncrementAsync("counter", 3);
        await kv.SetFieldAsync("map", "apple", new Line(2, "ripe"));

        Assert.Equal(3, await kv.GetValueAsync<long>("counter"));
        Assert.Equal(new Line(2, "ripe"), (await kv.GetMapAsync<Line>("map"))["apple"]);
        Assert.Equal(new Line(2, "ripe"), (await kv.GetValueAsync<Dictionary<string, Line>>("map"))!["apple"]);
    }

    [Fact]
    public void Null_field_should_be_rejected_before_it_reaches_an_actor() =>
        Assert.Throws<ArgumentNullException>(() => new UpdateMap("map") { Put = [null!] });

    [Fact]
    public async Task Unreadable_field_should_be_named()
    {
        await using var kv = new InMemoryAkkaKv();
        await kv.SetFieldAsync("map", "color", "red");

        var error = await Assert.ThrowsAsync<AkkaKvException>(() => kv.GetMapAsync<int>("map"));

        Assert.Contains("'color'", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Counter_that_a_merge_takes_past_64_bits_should_be_readable_as_a_decimal()
    {
        await using var kv = new InMemoryAkkaKv();
        await using (var other = kv.Partition())
            await Task.WhenAll(kv.IncrementAsync("counter", long.MaxValue), other.IncrementAsync("counter"));

        var error = await Assert.ThrowsAsync<AkkaKvException>(() => kv.GetCounterAsync("counter"));

        Assert.Equal(UnfitValueReason.Overflow, Assert.IsType<UnfitValue>(error.Failure).Reason);
        Assert.Equal(long.MaxValue + 1m, await kv.GetValueAsync<decimal>("counter") ?? 0);
    }

    [Fact]
    public async Task Read_modify_write_should_not_replace_a_counter_but_may_delete_it()
    {
        await using var kv = new InMemoryAkkaKv();
        await kv.IncrementAsync("counter", 3);

        var error = await Assert.ThrowsAsync<AkkaKvException>(() => kv.UpdateAsync<long>("counter", value => value + 1));
        Assert.Contains("IncrementAsync", error.Message, StringComparison.Ordinal);
        Assert.Equal(3, await kv.GetCounterAsync("counter"));

        await kv.UpdateAsync<long>("counter", (_, update) => update.Delete());
        Assert.Equal(0, await kv.GetCounterAsync("counter"));
    }

    private sealed record Line(int Quantity, string Note);

    private sealed class RejectingSerializer : AkkaKvSerializer
    {
        public override string ContentType => "application/x-other";

        public override void Serialize<T>(IBufferWriter<byte> target, T value) => throw new NotSupportedException();

        public override T Deserialize<T>(ReadOnlySpan<byte> source) => throw new NotSupportedException();
    }
}
