using System.Text;
using Akka.Actor;
using AkkaKv.Hosting;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>Counters, sets and maps behave alike through every client, on ordinary and strong keys.</summary>
public sealed class MergeableClientTests(StrongKeyCluster cluster) : IClassFixture<StrongKeyCluster>
{
    public static TheoryData<string, string> Clients
    {
        get
        {
            var clients = new TheoryData<string, string>();
            foreach (var client in (string[])["direct", "http", "embedded", "memory"])
            {
                clients.Add(client, $"ordinary/{client}");
                clients.Add(client, $"strong/{client}");
            }

            return clients;
        }
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task Concurrent_changes_should_all_take_effect(string client, string prefix)
    {
        await using var kv = Connect(client);
        var names = Enumerable.Range(10, 30).Select(number => $"é{number}").ToList();

        await Task.WhenAll(names.Select(name => Task.WhenAll(
            kv.IncrementAsync($"{prefix}/counter", 2), kv.AddToSetAsync($"{prefix}/set", name), kv.SetFieldAsync($"{prefix}/map", name, name))));
        await Task.WhenAll(names.Skip(5).Select(name => Task.WhenAll(
            kv.IncrementAsync($"{prefix}/counter", -1), kv.RemoveFromSetAsync($"{prefix}/set", name), kv.RemoveFieldAsync($"{prefix}/map", name))));

        Assert.Equal(35, await kv.GetCounterAsync($"{prefix}/counter"));
        Assert.Equal(names.Take(5), (await kv.GetSetAsync($"{prefix}/set")).ToList());
        Assert.Equal(names.Take(5), (await kv.GetMapAsync<string>($"{prefix}/map")).Values);
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task Wrong_type_should_fail_and_change_nothing(string client, string prefix)
    {
        await using var kv = Connect(client);
        var key = $"{prefix}/typed";
        Assert.Empty(await kv.GetSetAsync(key));
        await kv.IncrementAsync(key, 3, new AkkaKvWriteOptions { Consistency = Consistency.All });

        var write = await Assert.ThrowsAsync<AkkaKvException>(() => kv.AddToSetAsync(key, "member"));
        var read = await Assert.ThrowsAsync<AkkaKvException>(() => kv.GetSetAsync(key));

        Assert.All([write, read], error => Assert.Equal(UnfitValueReason.WrongType, Assert.IsType<UnfitValue>(error.Failure).Reason));
        Assert.All([write, read], error => Assert.Contains("holds a counter, not a set", error.Message, StringComparison.Ordinal));
        Assert.Equal(3, await kv.GetCounterAsync(key));
        var isRecorded = prefix.StartsWith("strong/", StringComparison.Ordinal) || client == "memory";
        Assert.Equal(isRecorded ? AttemptOutcome.Final : AttemptOutcome.NotApplied, write.Failure.Outcome);
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task Counter_methods_should_accept_any_stored_integer(string client, string prefix)
    {
        await using var kv = Connect(client);
        var key = $"{prefix}/integer";
        await kv.PutAsync(key, 5);
        Assert.Equal(5, await kv.GetCounterAsync(key));
        await kv.IncrementAsync(key, 2);
        Assert.Equal(7, await kv.GetCounterAsync(key));

        await kv.PutAsync(key, "0");
        await kv.IncrementAsync(key);
        Assert.Equal(1, await kv.GetCounterAsync(key));

        await kv.PutAsync(key, "many");
        await Assert.ThrowsAsync<AkkaKvException>(() => kv.IncrementAsync(key));
        await Assert.ThrowsAsync<AkkaKvException>(() => kv.GetCounterAsync(key));
    }

    [Theory]
    [InlineData("direct")]
    [InlineData("memory")]
    public async Task Counter_methods_should_accept_the_values_of_each_other(string client)
    {
        await using var kv = Connect(client);
        const string key = "strong/shared-counter";
        await kv.AddAsync(key, 5);
        Assert.Equal(5, await kv.GetCounterAsync(key));
        await kv.IncrementAsync(key, 2);
        Assert.Equal(8, await kv.AddAsync(key));
        Assert.Equal(8, await kv.GetCounterAsync(key));
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task Removal_should_not_create_a_key(string client, string prefix)
    {
        await using var kv = Connect(client);
        var key = $"{prefix}/missing";

        var updated = Assert.IsType<Updated>(await kv.SendAsync(new UpdateMap(key) { Remove = ["apple"] }));

        Assert.Equal("{}", Encoding.UTF8.GetString(updated.Value.Span));
        Assert.IsType<NotFound>(await kv.SendAsync(new Get(key)));
        await kv.IncrementAsync(key);
        Assert.Equal(1, await kv.GetCounterAsync(key));
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task Retry_should_not_bring_back_a_deleted_counter(string client, string prefix)
    {
        await using var kv = Connect(client);
        var key = $"{prefix}/deleted";
        var id = new WriteIdSource().NextStamp();
        Assert.IsType<Updated>(await kv.SendAsync(new UpdateCounter(key, 5) { WriteId = id }));
        await kv.DeleteAsync(key);

        Assert.IsType<Updated>(await kv.SendAsync(new UpdateCounter(key, 5) { WriteId = id.AsRetry() }));

        Assert.IsType<NotFound>(await kv.SendAsync(new Get(key)));
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task Initial_ttl_should_not_be_extended(string client, string prefix)
    {
        await using var kv = Connect(client);
        var key = $"{prefix}/window";
        await kv.IncrementAsync(key, 1, TimeSpan.FromHours(1));
        var first = Assert.IsType<Found>(await kv.SendAsync(new Get(key))).Versions[0].ExpiresAtUnixMilliseconds;

        await kv.IncrementAsync(key, 1, TimeSpan.FromHours(2));

        Assert.NotNull(first);
        Assert.Equal(first, Assert.IsType<Found>(await kv.SendAsync(new Get(key))).Versions[0].ExpiresAtUnixMilliseconds);
    }

    [Fact]
    public async Task Ttl_over_http_should_extend_a_counter_only_on_request()
    {
        await using var kv = Connect("direct");
        var key = $"http-window/{Guid.NewGuid():N}";
        var first = await IncrementAsync("ttl=3600");

        Assert.Equal(first, await IncrementAsync("ttl=7200"));
        Assert.True(await IncrementAsync("ttl=7200&extend=true") > first);

        async Task<DateTimeOffset?> IncrementAsync(string query)
        {
            await cluster.Nodes[0].Http.PostAsync($"/kv:update?key={key}&{query}", """{"counter":{"add":1}}""");
            return (await kv.GetEntryAsync<long>(key)).ExpiresAt;
        }
    }

    [Theory]
    [InlineData("direct")]
    [InlineData("memory")]
    public async Task Level_above_the_replication_factor_should_be_rejected(string client)
    {
        await using var kv = Connect(client);
        var seven = Consistency.Of(7);
        IClientRequest[] requests =
        [
            new Put("level", "1") { W = seven }, new Delete("level") { W = seven }, new UpdateCounter("level", 1) { W = seven },
            new Get("level") { R = seven },
        ];

        foreach (var request in requests)
            Assert.Contains("is 7, but the replication factor", Assert.IsType<BadRequest>(await kv.SendAsync(request)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("direct")]
    [InlineData("memory")]
    public async Task Update_in_a_transaction_should_keep_the_type(string client)
    {
        await using var kv = Connect(client);
        await kv.UpdateMapAsync("strong/tx/map", put: new Dictionary<string, int> { ["tea"] = 1, ["milk"] = 2 }, remove: []);
        await kv.AddToSetAsync("strong/tx/set", "b");
        await kv.IncrementAsync("strong/tx/counter");

        await kv.TransactAsync(async tx =>
        {
            await tx.UpdateAsync<Dictionary<string, int>>("strong/tx/map", cart => cart!.Where(item => item.Key != "tea").ToDictionary());
            await tx.UpdateAsync<string[]>("strong/tx/set", members => [.. members!, "a", "b"]);
            await tx.UpdateAsync<long>("strong/tx/counter", count => count * 10);
        });
        await Assert.ThrowsAsync<AkkaKvException>(() => kv.TransactAsync(tx => tx.UpdateAsync<string>("strong/tx/set", _ => "text")));

        await kv.SetFieldAsync("strong/tx/map", "pear", 3);
        Assert.Equal("""{"milk":2,"pear":3}""", await kv.GetValueAsync<string>("strong/tx/map"));
        Assert.Equal(["a", "b"], (await kv.GetSetAsync("strong/tx/set")).ToList());
        Assert.Equal("""["a","b"]""", await kv.GetValueAsync<string>("strong/tx/set"));
        var counter = Assert.IsType<Found>(await kv.SendAsync(new Get("strong/tx/counter"))).Versions[0];
        Assert.Equal(("10", MergeableContentTypes.Counter), (Encoding.UTF8.GetString(counter.Value.Span), counter.ContentType));
    }

    [Theory]
    [InlineData("direct")]
    [InlineData("memory")]
    public async Task Removal_with_a_context_should_keep_later_changes(string client)
    {
        await using var kv = Connect(client);
        const string key = "ordinary/cart";
        await kv.UpdateMapAsync(key, put: new Dictionary<string, int> { ["apple"] = 3, ["pear"] = 2 }, remove: []);
        var entry = await kv.GetEntryAsync<Dictionary<string, int>>(key);
        await kv.SetFieldAsync(key, "pear", 5);

        await kv.UpdateMapAsync<int>(key, put: [], remove: entry.Value!.Keys, new AkkaKvWriteOptions { Context = entry.Context });

        Assert.Equal("""{"pear":5}""", await kv.GetValueAsync<string>(key));
    }

    [Theory]
    [InlineData("router")]
    [InlineData("direct")]
    public async Task Actor_should_reply_with_the_new_value_or_throw_from_a_typed_ask(string client)
    {
        await using var kv = Connect("direct");
        var system = cluster.Nodes[0].Running.ActorSystem;
        var actor = client == "router"
            ? await system.ActorSelection("/user/kv").ResolveOne(Eventually.Limit)
            : await AkkaKvActor.StartAsync(system, kv);
        var key = $"ordinary/actor/{client}";

        var updated = await actor.Ask<Updated>(new UpdateSet(key) { Add = ["b", "a"], W = Consistency.All }, Eventually.Limit);
        var error = await Assert.ThrowsAsync<AkkaKvException>(() => actor.Ask<Updated>(new UpdateCounter(key, 1), Eventually.Limit));
        var read = await actor.Ask<ValueRead<string[]>>(new GetValue<string[]>(key), Eventually.Limit);

        Assert.Equal((key, """["a","b"]"""), (updated.KeyText, Encoding.UTF8.GetString(updated.Value.Span)));
        Assert.IsType<UnfitValue>(error.Failure);
        Assert.Equal(["a", "b"], read.Value!);
    }

    private IAkkaKvClient Connect(string client) => client switch
    {
        "memory" => InMemoryAkkaKv.WithStrongPrefixes(["strong/"]),
        "embedded" => new NodeClient(cluster.Nodes[0].Running.Parts),
        _ => cluster.Connect(disablesDirectConnections: client == "http"),
    };
}
