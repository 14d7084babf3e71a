using System.Collections.Immutable;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>The client without Akka, as applications use it, against nodes in this process.</summary>
[Collection(SharedCluster.Name)]
public sealed class ClusterClientTests(SharedCluster shared) : IAsyncLifetime
{
    private IAkkaKvClient? _client;

    private IAkkaKvClient Kv => _client!;

    public Task InitializeAsync()
    {
        // One address without a scheme, as users often type it. The client discovers the other nodes.
        _client = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [shared.Http.Address.Authority], Timeout = Eventually.Limit });
        return Task.CompletedTask;
    }

    public async Task DisposeAsync() => await Kv.DisposeAsync();

    [Fact]
    public async Task Value_of_each_kind_should_round_trip()
    {
        await Kv.PutAsync("surface/text", "jöhn");
        await Kv.PutAsync("surface/bytes", new byte[] { 0, 255 });
        await Kv.PutAsync("surface/number", 42L);
        await Kv.PutAsync("surface/user", new User("john", ["a", "b"]));

        Assert.Equal("jöhn", await Kv.GetValueAsync<string>("surface/text"));
        Assert.Equal([0, 255], await Kv.GetValueAsync<byte[]>("surface/bytes"));
        Assert.Equal([0, 255], (await Kv.GetValueAsync<ReadOnlyMemory<byte>>("surface/bytes"))!.Value.ToArray());
        Assert.Equal(42, await Kv.GetValueAsync<long>("surface/number"));
        Assert.Equal(["a", "b"], (await Kv.GetValueAsync<User>("surface/user"))!.Tags);

        // Other clients see strings as plain text and other types as JSON.
        Assert.Equal("jöhn", (await shared.Http.GetAsync("/kv/surface%2Ftext", ("Accept", "application/octet-stream"))).Text);
        var json = await shared.Http.GetAsync("/kv/surface%2Fuser", ("Accept", "application/octet-stream"));
        Assert.Equal(("application/json", "john"), (json.Header("Content-Type"), json.Json.GetProperty("Name").GetString()));
    }

    [Fact]
    public async Task Missing_key_should_read_as_default_and_accept_only_the_first_add()
    {
        Assert.Null(await Kv.GetValueAsync<string>("surface/none"));
        Assert.Null(await Kv.GetValueAsync<int>("surface/none"));
        var none = await Kv.GetEntryAsync<string>("surface/none");
        Assert.Equal((false, null, "", 0), (none.Exists, none.Value, none.ETag, none.Siblings.Count));

        Assert.True(await Kv.PutIfAbsentAsync("surface/none", "first"));
        Assert.False(await Kv.PutIfAbsentAsync("surface/none", "second"));
        Assert.Equal("first", await Kv.GetValueAsync<string>("surface/none"));
        await Kv.DeleteAsync("surface/none");
        Assert.Null(await Kv.GetValueAsync<string>("surface/none"));
    }

    [Fact]
    public async Task Conditional_write_should_check_the_etag()
    {
        var none = await Kv.GetEntryAsync<string>("surface/etag");
        await Kv.PutAsync("surface/etag", "1", new() { IfMatch = none.ETag, TimeToLive = TimeSpan.FromHours(1) });
        var first = await Kv.GetEntryAsync<string>("surface/etag");
        Assert.InRange(first.ExpiresAt!.Value, DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddHours(2));

        var second = await Kv.PutAsync("surface/etag", "2", new() { IfMatch = first.ETag });
        var refusal = await Assert.ThrowsAsync<AkkaKvPreconditionException>(() => Kv.DeleteAsync("surface/etag", new() { IfMatch = first.ETag }));
        Assert.Equal((second.ETag, "surface/etag", false), (refusal.ETag, refusal.Key, refusal.IsTransient));
        Assert.Equal("2", await Kv.GetValueAsync<string>("surface/etag"));
        Assert.Null((await Kv.GetEntryAsync<string>("surface/etag")).ExpiresAt);
    }

    [Fact]
    public async Task Siblings_should_be_merged_or_fail_the_read()
    {
        var seen = (await Kv.PutAsync("surface/cart", new Cart([]))).Context;
        await Kv.PutAsync("surface/cart", new Cart(["pear"]), new() { Context = seen });
        await Kv.PutAsync("surface/cart", new Cart(["apple"]), new() { Context = seen });

        Assert.Equal(["apple", "pear"], (await Kv.GetValueAsync<Cart>("surface/cart"))!.Items);
        var entry = await Kv.GetEntryAsync<Cart>("surface/cart");
        Assert.Equal(["pear", "apple"], entry.Siblings.Select(cart => cart.Items.Single()));
        var error = await Assert.ThrowsAsync<AkkaKvSiblingsException>(() => Kv.GetValueAsync<JsonElement>("surface/cart"));
        Assert.Equal(["pear", "apple"], error.Siblings.Cast<JsonElement>().Select(cart => cart.GetProperty("Items")[0].GetString()));
        Assert.Equal(entry.Context.ToArray(), error.Context.ToArray());

        await Kv.PutAsync("surface/cart", entry.Value!, new() { Context = entry.Context });
        Assert.Single((await Kv.GetEntryAsync<Cart>("surface/cart")).Siblings);
    }

    [Fact]
    public async Task Concurrent_updates_should_all_apply_and_keep_the_expiry()
    {
        await Kv.PutAsync("surface/count", 0, new() { TimeToLive = TimeSpan.FromHours(1) });
        var expiry = (await Kv.GetEntryAsync<int>("surface/count")).ExpiresAt;
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            for (var i = 0; i < 10; i++) await Kv.UpdateAsync<int>("surface/count", count => count + 1, Math.Max);
        }));
        var counted = await Kv.GetEntryAsync<int>("surface/count");
        Assert.Equal((80, expiry), (counted.Value, counted.ExpiresAt));

        await Kv.UpdateAsync<int>("surface/count", count => count + 1, Math.Max, new() { TimeToLive = TimeSpan.FromHours(2) });
        Assert.True((await Kv.GetEntryAsync<int>("surface/count")).ExpiresAt > expiry);
    }

    [Fact]
    public async Task Update_should_create_a_missing_key_and_merge_siblings()
    {
        Assert.Equal(["apple"], (await Kv.UpdateAsync<Cart>("surface/basket", cart => new((cart?.Items ?? []).Add("apple")))).Items);
        var seen = (await Kv.GetEntryAsync<Cart>("surface/basket")).Context;
        await Kv.PutAsync("surface/basket", new Cart(["pear"]), new() { Context = seen });
        await Kv.PutAsync("surface/basket", new Cart(["plum"]), new() { Context = seen });

        await Kv.UpdateAsync<Cart>("surface/basket", cart => new(cart!.Items.Add("fig")));
        Assert.Equal(["fig", "pear", "plum"], Assert.Single((await Kv.GetEntryAsync<Cart>("surface/basket")).Siblings).Items);
        await Assert.ThrowsAsync<ArgumentException>(() => Kv.UpdateAsync<Cart>("surface/basket", cart => cart!, new() { IfMatch = "1" }));
    }

    [Fact]
    public async Task Many_values_should_be_stored_read_and_scanned_each_once()
    {
        // The first key is repeated at the end, and its last value wins.
        var values = Enumerable.Range(0, 2500).Append(0).Select((number, place) => KeyValuePair.Create($"many/{number}", place));
        Assert.Equal(2501, await Kv.PutManyAsync(values));
        await Kv.PutAsync("many", "beside the prefix");

        var read = await Kv.GetManyAsync<int>(["many/0", "many/7", "many/7", "many/none"]);
        Assert.Equal([("many/0", 2500), ("many/7", 7)], read.Select(pair => (pair.Key, pair.Value)).Order());
        var scanned = new List<(string Key, int Value)>();
        await foreach (var entry in Kv.ScanAsync<int>("many/")) scanned.Add((entry.Key, entry.Value));
        Assert.Equal(read.Concat(Enumerable.Range(1, 2499).Select(number => KeyValuePair.Create($"many/{number}", number))).Distinct().Select(pair => (pair.Key, pair.Value)).Order(), scanned.Order());
        Assert.Throws<ArgumentException>(() => Kv.ScanAsync<int>("many/", new() { Consistency = Consistency.All }));
    }

    [Fact]
    public async Task Bulk_load_should_stop_at_the_value_that_cannot_be_stored_and_name_its_key()
    {
        var values = Enumerable.Range(0, 20).Select(number => KeyValuePair.Create($"load/{number}", new byte[number == 11 ? 1024 * 1024 + 1 : 1]));
        var failure = await Assert.ThrowsAsync<AkkaKvException>(() => Kv.PutManyAsync(values));
        Assert.Equal(("load/11", typeof(ValueTooLarge)), (failure.Key, failure.Failure.GetType()));
        Assert.NotNull(await Kv.GetValueAsync<byte[]>("load/10"));
    }

    [Fact]
    public async Task Invalid_request_should_report_the_cause()
    {
        await Kv.PutAsync("surface/wrong", "{");
        var unreadable = await Assert.ThrowsAsync<AkkaKvException>(() => Kv.GetValueAsync<User>("surface/wrong"));
        Assert.Contains("cannot be read as", unreadable.Message, StringComparison.Ordinal);
        Assert.Contains("\"surface/wrong\"", unreadable.Message, StringComparison.Ordinal);

        var large = await Assert.ThrowsAsync<AkkaKvException>(() => Kv.PutAsync("surface/wrong", new byte[1024 * 1024 + 1]));
        Assert.IsType<ValueTooLarge>(large.Failure);
        await Assert.ThrowsAsync<ArgumentNullException>(() => Kv.PutAsync<string?>("surface/wrong", null));
        await Assert.ThrowsAsync<ArgumentException>(() => Kv.PutAsync("surface/wrong", Kv.GetValueAsync<string>("surface/wrong")));
        await Assert.ThrowsAsync<ArgumentException>(() => Kv.PutIfAbsentAsync("surface/wrong", "1", new() { IfMatch = "1" }));
        await Assert.ThrowsAsync<ArgumentException>(() => Kv.DeleteAsync("surface/wrong", new() { TimeToLive = TimeSpan.FromHours(1) }));
        Assert.Throws<InvalidOperationException>(() => Kv.Options.Timeout = TimeSpan.FromSeconds(1));
        Assert.Throws<ArgumentException>(() => AkkaKvCluster.Connect());
        Assert.Throws<ArgumentException>(() => AkkaKvCluster.Connect("redis://localhost"));
        Assert.Throws<ArgumentException>(() => AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [shared.Http.Address.ToString()], Timeout = default }));
    }

    [Fact]
    public async Task Client_that_reaches_no_node_should_name_the_address_and_the_cause()
    {
        var nobody = FormattableString.Invariant($"http://127.0.0.1:{LoopbackPorts.Reserve()}");
        await using var client = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [nobody], Timeout = TimeSpan.FromMilliseconds(100) });
        await Eventually.HoldsAsync(
            async () => (await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => client.PutAsync("surface/away", "1")))
                .Message.Contains($"no connection to {nobody}: Connection refused", StringComparison.Ordinal),
            "the client knows why it reaches no node");
    }

    [Fact]
    public async Task Client_over_akka_should_have_the_same_methods()
    {
        var contact = FormattableString.Invariant($"127.0.0.1:{shared.Cluster[0].Port}");
        await using var client = AkkaKvClient.Connect([contact], new AkkaKvClientOptions());
        await client.PutAsync("surface/akka", new User("john", []));
        Assert.Equal("john", (await client.GetValueAsync<User>("surface/akka"))!.Name);
        Assert.Equal(contact, client.Options.Endpoints.Single());
    }

    private sealed record User(string Name, string[] Tags);

    private sealed record Cart(ImmutableSortedSet<string> Items) : IMergeable<Cart>
    {
        public Cart Merge(Cart other) => new(Items.Union(other.Items));
    }
}
