using System.Net;
using System.Text;
using System.Text.Json;
using Akka.Actor;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaKv.Node.Tests;

/// <summary>Finds and limits the clients of three nodes, through each listener.</summary>
[Soak("nodes")]
public sealed class ClientEndpointsTests(ClientEndpointsTests.Fixture fixture) : IClassFixture<ClientEndpointsTests.Fixture>
{
    private TestCluster Cluster => fixture.Cluster;

    [Fact]
    public async Task Each_listener_should_count_a_request_once()
    {
        await using var lanes = await ConnectAsync("counted", isDirect: true);
        await using var batches = await ConnectAsync("counted", isDirect: false);
        using var redis = await LogInAsync("counted");
        var before = TotalOf("counted");
        var anonymous = TotalOf("(anonymous)");

        await Cluster.Http.PutAsync("/kv/app/1", "12345", Login("counted"));
        await lanes.SendAsync(new Get("app/1"));
        await batches.SendAsync(new Get("app/1"));
        await redis.CallAsync("APPEND", "abcde", "12345");
        await Cluster.Http.GetAsync("/kv/other", Login("counted"));
        await Cluster[2].Running.ActorSystem.ActorSelection("/user/kv").Ask<Found>(new Get("app/1"), Eventually.Limit);

        var after = TotalOf("counted");
        Assert.Equal((5, 45, 1), (after.Requests - before.Requests, after.Bytes - before.Bytes, after.Errors - before.Errors));
        Assert.NotEqual(before.Microseconds, after.Microseconds);
        Assert.Equal(anonymous.Bytes + 10, TotalOf("(anonymous)").Bytes);
        Assert.Matches("akkakv_user_errors_total{.*user=\"counted\".*} 1", (await Cluster.Http.GetAsync("/metrics")).Text);
    }

    [Fact]
    public async Task Listing_should_count_the_bytes_of_its_keys()
    {
        await Cluster.Http.PutAsync("/kv/app/listed/key", "12345", Login("root"));

        await Cluster.Http.GetAsync("/kv?prefix=app/listed/&values=true", Login("lister"));

        Assert.Equal("app/listed/key12345".Length, TotalOf("lister").Bytes);
    }

    [Fact]
    public async Task Administrator_should_find_and_close_a_connection_through_another_node()
    {
        using var redis = await LogInAsync("closed");
        await redis.CallAsync("CLIENT", "SETNAME", "worker");
        ClientConnectionInfo? connection = null;
        await Eventually.HoldsAsync(IsListedAsync, "the connection is listed");

        var target = $"/cluster/clients:disconnect?id={connection!.Id}";
        Assert.Equal($"n2/{(await redis.CallAsync("CLIENT", "ID")).Number}", connection.Id);
        Assert.Equal(("closed", "redis"), (connection.User, connection.Protocol));
        Assert.Equal(HttpStatusCode.Forbidden, (await Cluster.Http.PostAsync(target, "", Login("viewer"))).Status);
        Assert.Equal(HttpStatusCode.OK, (await Cluster.Http.PostAsync(target, "", Login("root"))).Status);
        Assert.Equal("", await redis.ReadToEndAsync());

        async Task<bool> IsListedAsync()
        {
            await redis.CallAsync("GET", "k");
            connection = (await ReadAsync<ClientsResponse>("clients")).Connections.SingleOrDefault(one => one.Name == "worker");
            return connection is not null;
        }
    }

    [Fact]
    public async Task Client_kill_should_need_an_administrator_and_match_all_filters()
    {
        using var victim = await LogInAsync("killed");
        using var admin = await LogInAsync("root");

        Assert.StartsWith("Error NOPERM", await victim.TextAsync("CLIENT", "KILL", "USER", "root"), StringComparison.Ordinal);
        Assert.Equal("Error ERR No such client", await admin.TextAsync("CLIENT", "KILL", "127.0.0.1:1"));
        Assert.Equal("Error ERR syntax error", await admin.TextAsync("CLIENT", "KILL", "USR", "killed"));
        Assert.Equal("Error ERR client-id should be greater than 0", await admin.TextAsync("CLIENT", "KILL", "ID", "0"));
        Assert.Equal("Error ERR maxage should be greater than 0", await admin.TextAsync("CLIENT", "KILL", "MAXAGE", "0"));
        Assert.Equal("Error ERR Unknown client type 'x'", await admin.TextAsync("CLIENT", "KILL", "TYPE", "x"));
        Assert.Equal(0, (await admin.CallAsync("CLIENT", "KILL", "USER", "killed", "TYPE", "pubsub")).Number);
        Assert.Equal(1, (await admin.CallAsync("CLIENT", "KILL", "USER", "killed", "TYPE", "normal")).Number);
        Assert.Equal("", await victim.ReadToEndAsync());
    }

    [Fact]
    public async Task Rate_limit_should_reject_http_and_hold_other_clients_until_it_is_lifted()
    {
        await using var client = await ConnectAsync("limited", isDirect: true);
        using var redis = await LogInAsync("limited");
        await LimitAsync(bytes: 1);
        foreach (var node in Cluster.Nodes) await node.Http.PutAsync("/kv/app/debt", new byte[5_000], Login("limited"));

        await redis.SendAsync("INCR", "held");
        var held = client.SendAsync(new Put("app/held", "1"));
        await Eventually.HoldsAsync(() => TotalOf("limited").Throttled > 0, "the client is limited");
        var rejected = await Cluster.Http.PutAsync("/kv/app/held", "2", Login("limited"));

        Assert.Equal((HttpStatusCode.TooManyRequests, "RateLimited"), (rejected.Status, rejected.Error));
        Assert.Matches(@"^\d{4}$", rejected.Header("Retry-After"));
        Assert.Equal(HttpStatusCode.NotFound, (await Cluster.Http.GetAsync("/kv/app/held", Login("root"))).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await Cluster.Http.GetAsync("/kv/redis/0/held", Login("root"))).Status);
        await LimitAsync(bytes: 0);
        Assert.IsType<Written>(await held);
        Assert.Equal(1, (await redis.ReadAsync()).Number);

        async Task LimitAsync(long bytes)
        {
            Assert.Equal(HttpStatusCode.OK, (await Cluster.Http.PostAsync($"/cluster/users:limit?name=limited&bytes={bytes}", "", Login("root"))).Status);
            await fixture.AllUseAsync(policy => policy.Find("limited")!.Limit.BytesPerSecond == bytes);
        }
    }

    [Fact]
    public async Task Pipelined_reads_should_overdraw_a_byte_limit_by_only_one_reply()
    {
        using var redis = await LogInAsync("reader");
        await redis.CallAsync("SET", "large", new byte[100_000]);
        await Cluster.Http.PostAsync("/cluster/users:limit?name=reader&bytes=100", "", Login("root"));
        await fixture.AllUseAsync(policy => policy.Find("reader")!.Limit != default);

        await redis.SendRawAsync([.. Enumerable.Repeat(RespClient.Encode("GET", "large"), 10).SelectMany(bytes => bytes)]);
        await redis.ReadAsync();

        Assert.Equal(HttpStatusCode.TooManyRequests, (await Cluster[1].Http.GetAsync("/kv/app/a", Login("reader"))).Status);
        Assert.Equal(2, TotalOf("reader").Requests);
    }

    [Fact]
    public async Task Requests_that_wait_for_their_turn_should_all_succeed_and_keep_the_order_of_a_pipeline()
    {
        await using var lanes = await ConnectAsync("flood", isDirect: true);
        await using var batches = await ConnectAsync("flood", isDirect: false);
        using var redis = await LogInAsync("flood");
        using var overload = await NodeOverload.BeginAsync(Cluster);

        var puts = Enumerable.Range(0, 3_000).Select(number => PutAsync(number % 3 == 0 ? batches : lanes, $"app/flood/{number}")).ToList();
        await redis.SendRawAsync([.. Enumerable.Repeat(RespClient.Encode("INCR", "flood"), 1_000).SelectMany(bytes => bytes)]);
        await overload.EndOnceWaitingAsync("flood", Cluster[0], Cluster[1]);

        Assert.Equal(Enumerable.Range(1, 1_000), (await redis.ReadAsync(1_000)).Select(reply => (int)reply.Number));
        Assert.All(await Task.WhenAll(puts), reply => Assert.IsType<Written>(reply));
        Assert.NotEqual(0, TotalOf("flood").Throttled);

        // On a slow machine, the burst exceeds the admission limit, and uses up the client's retry budget.
        static async Task<ClientReply?> PutAsync(IAkkaKvClient client, string key)
        {
            ClientReply? reply = null;
            await Eventually.HoldsAsync(async () => !IsOverload(reply = await client.SendAsync(new Put(key, "1"))), "the write is admitted");
            return reply;
        }

        static bool IsOverload(ClientReply reply) =>
            reply is Overloaded || (reply is RequestTimeout timeout && timeout.Message.Contains(nameof(Overloaded), StringComparison.Ordinal));
    }

    [Fact]
    public async Task Actors_that_wait_for_their_turn_should_each_get_their_own_reply()
    {
        var router = await Cluster[0].Running.ActorSystem.ActorSelection("/user/kv").ResolveOne(Eventually.Limit);
        for (var key = 0; key < 7; key++) await Cluster.Http.PutAsync($"/kv/app/actor/{key}", new byte[key], Login("root"));
        using var overload = await NodeOverload.BeginAsync(Cluster);

        var reads = Enumerable.Range(0, 2_000).Select(ReadOwnKeyAsync).ToList();
        await overload.EndOnceWaitingAsync(ClientRegistry.LocalAddress, Cluster[0]);

        Assert.Contains(true, await Task.WhenAll(reads));
        Assert.NotEqual(0, TotalOf("(anonymous)").Throttled);

        async Task<bool> ReadOwnKeyAsync(int number)
        {
            var get = new Get($"app/actor/{number % 7}");
            var reply = await router.Ask<ClientReply>(number % 10 == 0 ? new MultiGet([get]) : get, Eventually.Limit);
            if (reply is MultiReply several) reply = Assert.Single(several.Replies);
            if (reply is Overloaded) return false;
            Assert.Equal(number % 7, Assert.Single(Assert.IsType<Found>(reply).Versions).Value.Length);
            return true;
        }
    }

    [Fact]
    public async Task Incomplete_request_from_an_actor_should_be_rejected()
    {
        var router = Cluster[0].Running.ActorSystem.ActorSelection("/user/kv");
        IClientRequest[] requests =
        [
            new MultiGet(Gets: default), new MultiGet([null!]), new MultiPut(Writes: default),
            new Transact(default, [new Get("app/a")]), new Transact([], [null!]),
        ];

        foreach (var request in requests) Assert.IsType<BadRequest>(await router.Ask<ClientReply>(request, Eventually.Limit));
    }

    [Fact]
    public async Task Multi_key_requests_that_exceed_the_window_should_write_every_key()
    {
        using var overload = await NodeOverload.BeginAsync(Cluster);

        var loads = Enumerable.Range(0, 4).Select(load => Eventually.HoldsAsync(() => TryPutAsync(load), "the request is admitted")).ToList();
        await overload.EndOnceWaitingAsync("loader", Cluster[0]);

        await Task.WhenAll(loads);
        Assert.NotEqual(0, TotalOf("loader").Throttled);

        // A node at its admission limit rejects the whole request, and the client sends it again.
        async Task<bool> TryPutAsync(int load)
        {
            var keys = Enumerable.Range(0, 500).Select(number => $"app/loaded/{load}/{number}");
            var body = JsonSerializer.Serialize(new { writes = keys.Select(key => new { key, value = "1" }) });
            var reply = await Cluster.Http.PostAsync("/kv:put", body, Login("loader"));
            if (reply.Status == HttpStatusCode.ServiceUnavailable && reply.Error == nameof(Overloaded)) return false;
            Assert.True(reply.Json.TryGetProperty("replies", out var replies), reply.Text);
            Assert.Equal(500, replies.EnumerateArray().Count(one => !one.TryGetProperty("error", out _)));
            return true;
        }
    }

    [Fact]
    public async Task Pipelined_transactions_should_wait_for_their_turn_and_keep_their_order()
    {
        using var redis = await LogInAsync("batcher");
        var increments = Enumerable.Repeat(RespClient.Encode("INCR", "batched"), 50).SelectMany(bytes => bytes);
        byte[] transaction = [.. RespClient.Encode("MULTI"), .. increments, .. RespClient.Encode("EXEC")];
        using var overload = await NodeOverload.BeginAsync(Cluster);

        await redis.SendRawAsync([.. Enumerable.Repeat(transaction, 20).SelectMany(bytes => bytes)]);
        await overload.EndOnceWaitingAsync("batcher", Cluster[1]);

        var totals = (await redis.ReadAsync(20 * 52)).Chunk(52).Select(replies => replies[^1].Items[^1].Number);
        Assert.Equal(Enumerable.Range(1, 20).Select(count => 50L * count), totals);
        Assert.NotEqual(0, TotalOf("batcher").Throttled);
    }

    [Fact]
    public async Task Transaction_that_begins_with_a_blocking_pop_should_be_timed()
    {
        using var redis = await LogInAsync("popper");
        await redis.CallAsync("MULTI");
        await redis.CallAsync("BLPOP", "empty", 0);
        var before = TotalOf("popper").Microseconds;

        await redis.CallAsync("EXEC");

        Assert.NotEqual(before, TotalOf("popper").Microseconds);
    }

    [Fact]
    public async Task Slow_log_should_name_the_slow_disk_and_show_a_key_only_to_its_readers()
    {
        using var own = await LogInAsync("slow");
        using var other = await LogInAsync("viewer");
        fixture.DiskOfN3.Reset();
        try
        {
            // The response arrives only when its timeout has passed, which holds the sync for that long.
            var timedOut = await Cluster[1].Http.PutAsync("/kv/app/slow?w=all&timeout=500", "secret", Login("root"));
            Assert.Equal("Timeout", timedOut.Error);
            var put = Cluster[1].Http.PutAsync("/kv/app/slow?w=all", "secret", Login("slow"));
            await Cluster[1].Http.PutAsync("/kv/app/slow?w=all&timeout=1000", "secret", Login("root"));
            fixture.DiskOfN3.Set();
            await put;
        }
        finally
        {
            fixture.DiskOfN3.Set();
        }

        var log = await ReadAsync<SlowLogResponse>("slowlog?user=slow");
        var entry = Assert.Single(log.Requests);
        Assert.Equal(("n2", "127.0.0.1", "http", "put", "app/slow"), (entry.Node, entry.Address, entry.Protocol, entry.Operation, entry.Key));
        Assert.Contains(entry.Causes, cause => cause is { Kind: "disk", Node: "n3" });
        Assert.Contains(log.SlowDisks, disk => disk.Node == "n3");
        Assert.Null(Assert.Single((await ReadAsync<SlowLogResponse>("slowlog?user=slow", "viewer")).Requests).Key);
        Assert.DoesNotMatch("secret|sésame", (await Cluster.Http.GetAsync("/cluster/slowlog", Login("root"))).Text);
        Assert.Matches("put.*app/slow.*disk n3", await own.TextAsync("SLOWLOG", "GET"));
        Assert.Matches(@"127\.0\.0\.1:\d+", await own.TextAsync("SLOWLOG", "GET"));
        Assert.Equal(0, (await other.CallAsync("SLOWLOG", "LEN")).Number);
        Assert.StartsWith("Error NOPERM", await own.TextAsync("SLOWLOG", "RESET"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Sizes_should_count_pages_toward_their_key_and_need_the_right_to_the_prefix()
    {
        using var redis = await LogInAsync("root");
        await redis.CallAsync("SELECT", 1);
        await redis.CallAsync(["RPUSH", "jobs", .. Enumerable.Repeat(new string('x', 1_000), 200)]);
        await redis.CallAsync("MSET", "user:1", "a", "user:2", "b", "user:3", "c");
        await redis.CallAsync("DEL", "user:3");

        // A partition may be sampled on a replica that has not received the writes yet.
        await Eventually.HoldsAsync(
            async () => (await ReadAsync<PrefixSizesResponse>("sizes?prefix=redis/1/")) is
            {
                MissingPartitions: 0,
                Children: [{ Prefix: "redis/1/jobs", IsKey: true, Keys: 1, Bytes: > 200_000 and < 250_000 }, { Prefix: "redis/1/user:", Keys: 2 }],
            },
            "the list and the two strings are counted");
        Assert.Equal(HttpStatusCode.Forbidden, (await Cluster.Http.GetAsync("/cluster/sizes", Login("viewer"))).Status);
        Assert.Empty((await ReadAsync<PrefixSizesResponse>("sizes?prefix=view/", "viewer")).Children);
    }

    [Fact]
    public async Task Silent_members_should_be_replaced_for_sizes_and_reported_for_a_disconnect()
    {
        await using var cluster = await TestCluster.StartAsync(3, RedisCluster.LongTimeouts);
        for (var key = 0; key < 30; key++) await cluster.Http.PutAsync($"/kv/app/{key}?w=all", "value");
        cluster[0].Running.Parts.Diagnostics.Members.Send = (_, _) => Task.FromException<NodeReport?>(new TimeoutException());

        var sizes = ApiJson.Deserialize<PrefixSizesResponse>((await cluster.Http.GetAsync("/cluster/sizes")).Body);
        var disconnect = await cluster.Http.PostAsync("/cluster/clients:disconnect?id=n2/1", "");

        Assert.Equal((30, 0), (sizes.Keys, sizes.MissingPartitions));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, disconnect.Status);
    }

    private static (string, string) Login(string user) =>
        ("Authorization", $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{TestUsers.Password}"))}");

    private async Task<T> ReadAsync<T>(string target, string user = "root")
    {
        var response = await Cluster.Http.GetAsync($"/cluster/{target}", Login(user));
        Assert.True(response.Status == HttpStatusCode.OK, response.Text);
        return ApiJson.Deserialize<T>(response.Body);
    }

    private Usage TotalOf(string user) => Cluster.Nodes.SelectMany(node => node.Running.Parts.Traffic.Monitor.Clients.TotalsByUser())
        .Where(series => series.User == user).Aggregate(default(Usage), (sum, series) => sum + series.Total);

    private async Task<RespClient> LogInAsync(string user)
    {
        var client = await Cluster[1].ConnectRedisAsync();
        Assert.Equal("Status OK", await client.TextAsync("AUTH", user, TestUsers.Password));
        return client;
    }

    private async Task<IAkkaKvClient> ConnectAsync(string user, bool isDirect)
    {
        var client = isDirect
            ? AkkaKvClient.Connect(
                [$"127.0.0.1:{Cluster[0].Port}"], new AkkaKvClientOptions { User = user, Password = TestUsers.Password, Timeout = Eventually.Limit })
            : AkkaKvCluster.Connect(new AkkaKvOptions
            {
                Endpoints = [Cluster.Http.Address.Authority],
                User = user,
                Password = TestUsers.Password,
                Timeout = Eventually.Limit,
                DisableDirectConnections = true,
            });
        Assert.IsType<NotFound>(await client.SendAsync(new Get("app/missing")));
        return client;
    }

    public sealed class Fixture : IAsyncLifetime
    {
        internal TestCluster Cluster { get; } = new(3, RedisCluster.Hocon + RedisCluster.LongTimeouts);

        /// <summary>Syncs wait while this is reset.</summary>
        internal ManualResetEventSlim DiskOfN3 { get; } = new(initialState: true);

        public async Task InitializeAsync()
        {
            Cluster[2].Configure = services => services.AddSingleton<IFileSystem>(new FaultInjectionFileSystem { OnCall = WaitForDisk });
            await Cluster.StartAllAsync();
            var policy = TestUsers.Policy(AccessMode.Enforced);
            var password = policy.Users[0].Password;
            policy = policy.WithUser("viewer", password).WithGrant("viewer", [.. "view/"u8], AccessRight.Admin);
            foreach (var user in "batcher counted closed killed limited lister loader popper reader flood slow".Split(' '))
                policy = policy.WithUser(user, password).WithGrant(user, [.. "app/"u8], AccessRight.Write).WithGrant(user, [.. "redis/"u8], AccessRight.Write);
            await Cluster[0].UseAsync(policy);
            await AllUseAsync(current => current.Mode == AccessMode.Enforced);
        }

        public async Task DisposeAsync() => await Cluster.DisposeAsync();

        internal Task AllUseAsync(Predicate<AccessPolicy> isCurrent) =>
            Eventually.HoldsAsync(() => Cluster.Nodes.All(node => isCurrent(node.Running.Parts.Context.Access.Policy!)), "all nodes use the policy");

        private IoFault WaitForDisk(IoCall call)
        {
            if (call.Operation == IoOperation.Sync) DiskOfN3.Wait(Eventually.Limit);
            return IoFault.None;
        }
    }
}
