using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Akka.Actor;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>Index queries over HTTP, through the clients and from actors. Each test has its own index.</summary>
public sealed class IndexQueryTests(IndexQueryTests.IndexedNode node) : IClassFixture<IndexQueryTests.IndexedNode>
{
    private static readonly (string Name, string Prefix, string Path)[] Indexes =
    [
        ("http", "http/", "$.v"), ("pages", "pages/", "$.v"), ("actor", "actor/", "$.v"),
        ("by-customer", "order/", "$.customer"), ("by-state", "order/", "$.state"), ("by-time", "order/", "$.placedAt"),
    ];

    private enum OrderState
    {
        Open,
        Shipped,
    }

    private KvHttp Http => node.Cluster.Http;

    [Fact]
    public async Task Query_should_parse_its_values_and_page_in_the_order_of_term_and_key()
    {
        string[] fields = ["10", "9.0", "9", "\"9\"", "true", "\"\"", "\"a b+\"", "[-1,11]", "null"];
        for (var i = 0; i < fields.Length; i++) await Http.PutAsync($"/kv/http/{i}", $$"""{"v":{{fields[i]}}}""");

        Assert.Equal("1 2", await FindAsync("equals=9"));
        Assert.Equal("3", await FindAsync("equals=%229%22"));
        Assert.Equal("4", await FindAsync("equals=true"));
        Assert.Equal("5", await FindAsync("equals="));
        Assert.Equal("6", await FindAsync("equals=a+b%2B"));
        Assert.Equal("7 1 2 0 7", await FindAsync("from=-1&limit=2&r=all"));
        Assert.Equal("7 1 2", await FindAsync("until=10&incomplete=true"));
        Assert.Equal("4 7 1 2 0 7 5 3 6", await FindAsync("limit=4"));

        var full = await Http.GetAsync("/kv?index=http&equals=10");
        Assert.Equal((await Http.GetAsync("/kv?order=key&prefix=http/0")).Text, full.Text);
        Assert.Null(full.Header("X-AkkaKv-Incomplete"));
        Assert.False((await Http.GetAsync("/kv?index=http&equals=10&values=false")).Json.TryGetProperty("value", out _));

        var cursor = (await Http.GetAsync("/kv?index=http&from=1&limit=1")).Header("X-AkkaKv-Cursor");
        foreach (var other in new[] { "index=http", "index=http&from=2", "index=http&until=1", "index=http&equals=1", "index=pages&from=1" })
            Assert.Equal(ListingCursor.Invalid.Message, (await Http.GetAsync($"/kv?{other}&cursor={cursor}")).Message);
    }

    [Theory]
    [InlineData("index=http&prefix=a", "Unknown parameter 'prefix'")]
    [InlineData("index=http&order=key", "Unknown parameter 'order'")]
    [InlineData("index=http&key=a", "Unknown parameter 'index'")]
    [InlineData("incomplete=true", "Unknown parameter 'incomplete'")]
    [InlineData("equals=a", "equals requires index")]
    [InlineData("index=", "An index name has")]
    [InlineData("index=missing&equals=a", "There is no index named 'missing'")]
    [InlineData("index=http&equals=a&from=a", "a value or a range")]
    [InlineData("index=http&from=1&until=a", "The bounds of a range")]
    [InlineData("index=http&equals=%FF", "equals is not valid UTF-8")]
    [InlineData("index=http&cursor=k.YQ", "cursor is malformed")]
    [InlineData("index=http&cursor=i.YQ", "The cursor is invalid")]
    [InlineData("cursor=i.YQ", "cursor is malformed")]
    [InlineData("index=http&r=2", "the replication factor is 1")]
    public async Task Invalid_query_should_be_rejected(string query, string message)
    {
        var response = await Http.GetAsync("/kv?" + query);

        Assert.Equal(HttpStatusCode.BadRequest, response.Status);
        Assert.Contains(message, response.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Clients_should_serialize_the_arguments_like_the_stored_fields()
    {
        var json = new JsonSerializerOptions(JsonSerializerDefaults.Web) { Converters = { new JsonStringEnumConverter() } };
        var options = OptionsFor(node.Cluster);
        options.Serializer = AkkaKvSerializer.Json(json);
        await using var real = AkkaKvCluster.Connect(options);
        await using var memory = await InMemoryAsync(new AkkaKvOptions { Serializer = options.Serializer });
        var customer = Guid.NewGuid();
        var noon = new DateTimeOffset(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);
        Order[] orders =
        [
            new(customer, OrderState.Shipped, noon.AddSeconds(1)),
            new(Guid.NewGuid(), OrderState.Open, noon.AddSeconds(0.5)),
            new(customer, OrderState.Open, noon),
        ];
        foreach (var kv in new[] { real, memory })
        {
            for (var i = 0; i < orders.Length; i++) await kv.PutAsync($"order/{i}", orders[i]);

            Assert.Equal([orders[0], orders[2]], await ValuesAsync(kv.QueryAsync<Order>("by-customer", customer)));
            Assert.Equal([orders[1], orders[2]], await ValuesAsync(kv.QueryAsync<Order>("by-state", OrderState.Open)));
            Assert.Equal([orders[2], orders[1]], await ValuesAsync(kv.QueryRangeAsync<Order>("by-time", noon, noon.AddSeconds(1))));
            Assert.Equal([orders[1], orders[0]], await ValuesAsync(kv.QueryRangeAsync<Order>("by-time", noon.AddTicks(1), null)));
            Assert.Throws<ArgumentException>("value", () => kv.QueryAsync<Order>("by-customer", orders[0]));
            Assert.Throws<ArgumentNullException>(() => kv.QueryAsync<Order>("by-customer", null!));
            var unknown = await Assert.ThrowsAsync<AkkaKvException>(() => ValuesAsync(kv.QueryAsync<Order>("missing", 1)));
            Assert.Equal(new QueryIndex("missing").UnknownIndex, unknown.Failure);
        }
    }

    [Fact]
    public async Task Clients_should_return_the_same_pages_as_the_in_memory_cluster()
    {
        var overHttp = OptionsFor(node.Cluster);
        overHttp.DisableDirectConnections = true;
        await using var direct = AkkaKvCluster.Connect(OptionsFor(node.Cluster));
        await using var batched = AkkaKvCluster.Connect(overHttp);
        await using var memory = await InMemoryAsync(null);
        var head = new string('x', 256);
        foreach (var kv in new[] { direct, memory })
        {
            await kv.PutManyAsync(Enumerable.Range(0, 550).Select(
                number => KeyValuePair.Create($"pages/{number:D3}", $$"""{"v":[{{number}},{{number}}.0,{{number + 1000}}]}""")));
            await kv.PutAsync("pages/long1", $$"""{"v":["{{head}}b","{{head}}c"]}""");
            await kv.PutAsync("pages/long2", $$"""{"v":"{{head}}a"}""");
        }

        var numbered = Enumerable.Range(0, 1_100).Select(number => $"pages/{number % 550:D3}").ToList();
        foreach (var kv in new[] { direct, batched, memory })
        {
            Assert.Equal(numbered, await KeysAsync(kv.QueryRangeAsync<string>("pages", 0, null)));
            Assert.Equal(["pages/long1", "pages/long2"], await KeysAsync(kv.QueryRangeAsync<string>("pages", head, null)));
            Assert.Equal(["pages/long2"], await KeysAsync(kv.QueryAsync<string>("pages", head + "a")));

            var first = kv.QueryRangeAsync<string>("pages", null, 5, new() { Limit = 3 });
            Assert.Equal(numbered[..3], await KeysAsync(first));
            var second = kv.QueryRangeAsync<string>("pages", null, 5, new() { Limit = 3, Cursor = first.NextCursor });
            Assert.Equal(numbered[3..5], await KeysAsync(second));
            Assert.True(second is { NextCursor.IsEmpty: true, IsIncomplete: false });
            var other = kv.QueryRangeAsync<string>("pages", null, 6, new() { Cursor = first.NextCursor });
            Assert.Equal(ListingCursor.Invalid, (await Assert.ThrowsAnyAsync<AkkaKvRequestException>(() => other.ToListAsync().AsTask())).Failure);
            Assert.Equal(ListingCursor.Invalid, await kv.SendAsync(new QueryIndex("pages") { Cursor = "garbage, not a cursor"u8.ToArray() }));

            var bare = Assert.IsType<KeyPage>(await kv.SendAsync(new QueryIndex("pages") { EqualTo = 7, OmitsValues = true }));
            Assert.True(Assert.Single(bare.Rows).Row.Value.IsEmpty);
            Assert.IsType<BadRequest>(await kv.SendAsync(new QueryIndex("pages") { From = 1, Until = "a" }));
        }
    }

    [Fact]
    public async Task Actor_should_receive_a_page()
    {
        await Http.PutAsync("/kv/actor/1", """{"v":"ann"}""");
        var router = node.Cluster[0].Running.ActorSystem.ActorSelection("/user/kv");

        var page = await router.Ask<KeyPage>(new QueryIndex("actor") { EqualTo = "ann" }, Eventually.Limit);

        Assert.Equal("actor/1"u8, Assert.Single(page.Rows).Key.Span);
    }

    [Fact]
    public async Task User_should_query_only_the_indexes_of_readable_prefixes()
    {
        await using var cluster = await OneNode.StartAsync(RedisCluster.LongTimeouts);
        await cluster[0].DeclareIndexesAsync(("readable", "shared/", "$"), ("wider", "s", "$"));
        await cluster.Http.PutAsync("/kv/shared/1", "1");
        await cluster[0].UseAsync(TestUsers.Policy(AccessMode.Enforced));
        var login = ("Authorization", $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes(TestUsers.Ann))}");

        Assert.Equal("shared/1", (await cluster.Http.GetAsync("/kv?index=readable&equals=1", login)).Json.GetProperty("key").GetString());
        Assert.Equal(HttpStatusCode.Forbidden, (await cluster.Http.GetAsync("/kv?index=wider&equals=1", login)).Status);
        Assert.Equal(HttpStatusCode.Unauthorized, (await cluster.Http.GetAsync("/kv?index=readable&equals=1")).Status);
        Assert.Equal(HttpStatusCode.Unauthorized, (await cluster.Http.GetAsync("/kv?index=missing")).Status);
        foreach (var isOverHttp in new[] { false, true })
        {
            var options = OptionsFor(cluster);
            options.User = "ann";
            options.Password = TestUsers.Password;
            options.DisableDirectConnections = isOverHttp;
            await using var ann = AkkaKvCluster.Connect(options);
            Assert.Equal(["shared/1"], await KeysAsync(ann.QueryAsync<int>("readable", 1)));
            await Assert.ThrowsAsync<AkkaKvAccessException>(() => KeysAsync(ann.QueryAsync<int>("wider", 1)));
        }

        // A query that was allowed on an earlier declaration of the name must not run.
        var stale = new QueryIndex("wider") { AuthorizedIndexId = 1 };
        Assert.IsType<NotReady>(await cluster[0].Running.Parts.Traffic.Router.AskAsync(stale, Eventually.Limit));
    }

    [Fact]
    public async Task Query_without_a_quorum_should_fail_unless_it_allows_incomplete_results()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: RedisCluster.LongTimeouts);
        await cluster[0].DeclareIndexesAsync(("all", "", "$"));
        await cluster.Http.PutAsync("/kv/a?w=all", "1");
        await Task.WhenAll(cluster[1].StopAsync(), cluster[2].StopAsync());
        await using var kv = AkkaKvCluster.Connect(OptionsFor(cluster));

        Assert.Equal(nameof(NotEnoughReplicas), (await cluster.Http.GetAsync("/kv?index=all&equals=1")).Error);
        var reachable = await cluster.Http.GetAsync("/kv?index=all&equals=1&incomplete=true");
        Assert.Equal(("a", "true"), (reachable.Json.GetProperty("key").GetString(), reachable.Header("X-AkkaKv-Incomplete")));
        var empty = kv.QueryAsync<int>("all", 2, new() { AllowIncomplete = true });
        Assert.Empty(await KeysAsync(empty));
        Assert.True(empty.IsIncomplete);
    }

    private static AkkaKvOptions OptionsFor(TestCluster cluster) =>
        new() { Endpoints = [cluster.Http.Address.Authority], Timeout = Eventually.Limit };

    private static async Task<IAkkaKvClient> InMemoryAsync(AkkaKvOptions? options)
    {
        var kv = new InMemoryAkkaKv(options);
        var declarations = new AkkaKvDeclarations();
        foreach (var (name, prefix, path) in Indexes) declarations.Index(name, prefix, path);
        await kv.DeclareAsync(declarations);
        return kv;
    }

    private static async Task<List<T?>> ValuesAsync<T>(AkkaKvQuery<T> query) => await query.Select(entry => entry.Value).ToListAsync();

    private static async Task<List<string>> KeysAsync<T>(AkkaKvQuery<T> query) => await query.Select(entry => entry.Key).ToListAsync();

    /// <summary>Returns the keys of all pages, without their prefix.</summary>
    private async Task<string> FindAsync(string query)
    {
        var keys = new List<string>();
        string? cursor = null;
        do
        {
            var page = await Http.GetAsync($"/kv?index=http&{query}&cursor={cursor}");
            Assert.True(page.Status == HttpStatusCode.OK, page.Text);
            keys.AddRange(page.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(line => JsonElement.Parse(line).GetProperty("key").GetString()!["http/".Length..]));
            cursor = page.Header("X-AkkaKv-Cursor");
        }
        while (cursor is not null);

        return string.Join(' ', keys);
    }

    public sealed class IndexedNode : IAsyncLifetime
    {
        internal TestCluster Cluster { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            Cluster = await OneNode.StartAsync(RedisCluster.LongTimeouts);
            await Cluster[0].DeclareIndexesAsync(Indexes);
        }

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }

    private sealed record Order(Guid Customer, OrderState State, DateTimeOffset PlacedAt);
}
