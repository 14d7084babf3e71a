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
        Assert.Equal(3, await kv.GetCounterAsync(key));
        var isRecorded = prefix.StartsWith("strong/", StringComparison.Ordinal) || client == "memory";
        Assert.Equal(isRecorded ? AttemptOutcome.Final : AttemptOutcome.NotApplied, write.Failure.Outcome);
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

        Assert.Equal("""{"pear":5}""", await kv.GetAsync<string>(key));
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
