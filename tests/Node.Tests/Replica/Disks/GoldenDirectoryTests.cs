using System.Net;
using System.Security.Cryptography;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using AkkaKv.Hosting;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node.Tests;

/// <summary>Opens data directories of earlier format versions. The archives in <c>testdata</c> never change.</summary>
/// <remarks>Each one comes from a single node that was restarted once and then killed, so it has rows in a table and in the log.</remarks>
[Trait("Category", "Slow")]
public sealed class GoldenDirectoryTests
{
    private const string Settings = OneNode.Hocon + "akkakv { cluster.partitions = 8, redis.port = 0, request.timeout = 60s }";

    [Theory]
    [InlineData("72dfee1")]
    [InlineData("3e6d0d7")]
    [InlineData("4834dae")]
    [InlineData("a532346")]
    [InlineData("a0ebcf6")]
    [InlineData("4e8907b")]
    [InlineData("815c59c")]
    [InlineData("65b98f7")]
    [InlineData("cbccf86")]
    [InlineData("f95b1b7")]
    [InlineData("e87bdfb")]
    [InlineData("e99ae6e8")]
    [InlineData("eefd9e50")]
    [InlineData("414b4482")]
    [InlineData("51d89d26")]
    [InlineData("7b832ec1")]
    [InlineData("9efd96b3")]
    [InlineData("5ec2adf9")]
    [InlineData("d7a0e4b5")]
    [InlineData("c740addf")]
    [InlineData("ba17f567")]
    [InlineData("5b5f64d9")]
    [InlineData("9e0339f2")]
    [InlineData("4492c05b")]
    [InlineData("33b778c4")]
    [InlineData("3e71c1e7")]
    [InlineData("f65ed3a4")]
    [InlineData("6695e422")]
    [InlineData("c5c9e561")]
    [InlineData("cdd38ecf")]
    [InlineData("64571955")]
    public async Task Node_should_serve_everything_in_the_directory(string commit)
    {
        using var directory = new TempDirectory();
        GoldenArchive.Extract($"node-{commit}", directory.Path);
        var port = LoopbackPorts.Reserve();
        await using var node = new TestNode("n1", directory.Path, port, [port], Settings);
        await node.StartAndServeAsync();
        await using var kv = Connect(node, commit is "a0ebcf6" or "4e8907b" ? "root" : null);

        await CheckOrdinaryKeysAsync(kv);
        switch (commit)
        {
            case "3e6d0d7":
                await CheckPrefixRuleAsync(kv);
                await CheckStrongKeysAsync(kv);
                Assert.Null(await kv.TryAcquireAsync("strong/held", Eventually.Limit));
                await CheckTagIndexAsync(port);
                break;
            case "4834dae":
                await CheckRecoveredRingAsync(kv);
                break;
            case "a532346":
                Assert.Equal(43, await kv.AddAsync("strong/counter"));
                break;
            case "a0ebcf6":
                await CheckUsersAsync(node);
                await CheckRestoredKeysAsync(kv);
                break;
            case "4e8907b":
                await CheckUsersAsync(node);
                await CheckShardedTablesAsync(kv);
                await CheckSiblingsAsync(kv);
                await CheckPrefixRuleAsync(kv);
                await CheckStrongKeysAsync(kv);
                await CheckHashAsync(node);
                break;
            case "815c59c":
                await CheckSiblingsAsync(kv);
                await CheckRetryMarkAsync(kv);
                break;
            case "cbccf86":
                await CheckTransactionsAsync(kv, node);
                break;
            case "f95b1b7":
                await CheckCollectionsAsync(node, "small", 1);
                await CheckCollectionsAsync(node, "paged", 800);
                break;
            case "e87bdfb":
                foreach (var password in new[] { "secret of root", "golden-root" })
                    Assert.Equal(HttpStatusCode.OK, (await node.Http.GetAsync("/whoami", TestPolicy.Basic("root", password))).Status);
                await CheckAllEventsAsync(port);
                break;
            case "e99ae6e8":
                await CheckCollectionsAsync(node, "small", 1);
                await CheckCollectionsAsync(node, "paged", 800);
                await CheckTransferAsync(kv);
                break;
            case "eefd9e50":
                await CheckHeldJournalAsync(kv, port);
                break;
            case "414b4482":
                await CheckBufferedCollectionsAsync(node);
                break;
            case "51d89d26":
                await CheckBufferedCollectionsAsync(node);
                await CheckInterruptedLargeTransactionAsync(node);
                break;
            case "7b832ec1":
                Assert.True(node.Running.Parts.Context.Ring!.Document.SuspendsReplacement);
                await CheckBufferedCollectionsAsync(node);
                await CheckPlacedListAsync(node);
                break;
            case "9efd96b3":
                Assert.Equal(new RateLimit(500, 1 << 20), node.Running.Parts.Context.Access.Policy!.Require("app").Limit);
                break;
            case "5ec2adf9":
                await CheckDataOfVersion030Async(kv, node);
                break;
            case "d7a0e4b5":
                await CheckPatchedSiblingsAsync(kv);
                var listed = Assert.IsType<KeyPage>(await kv.SendAsync(new ListKeys())).Rows.Select(row => Encoding.UTF8.GetString(row.Key.Span));
                // The keys "expired", "session/1" and "session/3" have expired.
                Assert.Equal(["cart", "redis/0/session/2", "user/0"], listed.Take(3));
                break;
            case "c740addf":
                await CheckDigestsAsync(kv, node);
                break;
            case "ba17f567":
                CheckNodeLimitsAndBackupMarks(node);
                break;
            case "5b5f64d9":
                CheckNodeLimitsAndBackupMarks(node);
                await CheckPatchedSiblingsAsync(kv);
                await CheckDigestsAsync(kv, node);
                await CheckIndexedExpiryAsync(node);
                await CheckDataOfVersion030Async(kv, node);
                break;
            case "9e0339f2":
                // A delete's horizon hides the value that another data center wrote before it.
                var recreated = node.Running.Parts.Disk.Stores.Single().Get(RowKey.Of("recreated"u8))!.Value;
                Assert.Equal(2, RecordCodec.Decode(recreated).Siblings.Length);
                Assert.Equal(["new"], (await kv.GetEntryAsync<string>("recreated")).Siblings);
                break;
            case "4492c05b":
                await CheckMergeableValuesAsync(node);
                break;
            case "33b778c4":
                var ring = node.Running.Parts.Context.Ring!.Document;
                Assert.Equal((16, PartitionSizing.Pinned), (ring.Partitions.Length, ring.PartitionSizing));
                Assert.Null(await kv.GetValueAsync<string>("purged/1"));
                for (var key = 0; key < 20; key++) Assert.Equal($"value-{key}", await kv.GetValueAsync<string>($"logged/{key}"));
                await CheckMergeableValuesAsync(node);
                break;
            case "3e71c1e7":
                Assert.Equal(TimeSpan.FromDays(365), Assert.Single(node.Running.Parts.Context.Ring!.Document.Feeds).Retention);
                await CheckChangeLogAsync(commit, node);
                break;
            case "f65ed3a4":
                await CheckFieldIndexAsync(kv);
                var coverage = new ChangeStore(node.Running.Parts.Disk.Stores).CoverageOf(node.Running.Parts.Context.Self);
                Assert.Contains(coverage, feed => feed.Prefix.Span.SequenceEqual("item/"u8) && feed.CompleteAfterTime != Coverage.UnknownTime);
                break;
            case "6695e422":
                await CheckExpiryIndexAsync(node);
                break;
            case "c5c9e561":
                await CheckDataOfVersion050Async(kv, node);
                break;
            case "cdd38ecf":
                Assert.Equal(ClusterVersion.Version060, node.Running.Parts.Context.Ring!.Document.Version);
                await CheckMergeableHistoryAsync(node, "flushed");
                await CheckMergeableHistoryAsync(node, "logged");
                break;
            case "64571955":
                var checkpoint = ConsumerCheckpoint.Decode(await kv.GetValueAsync<byte[]>(ConsumerKeys.CheckpointOf("copy", 0)));
                Assert.Equal(new ConsumerCheckpoint("item/", Ranges: 1, Guid.Empty) { WaitingSince = 1_799_510_400 }, checkpoint);
                Assert.True(CacheEntry.Decode(await kv.GetValueAsync<byte[]>("cache/session"))?.IsProvisional);
                Assert.Equal("provisional"u8.ToArray(), await new ClusterCache(kv, "cache/", time: null).GetAsync("session"));
                break;
            case "65b98f7":
                // A restore of the prefix user/1 has succeeded since this one was interrupted.
                var restore = (await node.Http.GetAsync("/cluster/restore")).Json;
                Assert.Equal(("running", ""), (restore.GetProperty("state").GetString(), restore.GetProperty("prefix").GetString()));
                Assert.Equal(1, restore.GetProperty("unfinishedBackupIds").GetArrayLength());
                break;
        }

        await CheckKeyIndexAsync(kv, node);
    }

    private static IAkkaKvClient Connect(TestNode node, string? user) => AkkaKvCluster.Connect(new AkkaKvOptions
    {
        Endpoints = [node.Http.Address.ToString()],
        Timeout = Eventually.Limit,
        User = user,
        Password = user is null ? null : $"golden-{user}",
    });

    private static async Task CheckDataOfVersion030Async(IAkkaKvClient kv, TestNode node)
    {
        Assert.Equal(new RateLimit(500, 1 << 20), node.Running.Parts.Context.Access.Policy!.Require("app").Limit);
        await CheckSiblingsAsync(kv);
        await CheckCollectionsAsync(node, "small", 1);
        await CheckCollectionsAsync(node, "paged", 800);
        await CheckBufferedCollectionsAsync(node);
        await CheckTransferAsync(kv);
    }

    private static async Task CheckDataOfVersion050Async(IAkkaKvClient kv, TestNode node)
    {
        var ring = node.Running.Parts.Context.Ring!.Document;
        Assert.Equal(TimeSpan.FromDays(365), Assert.Single(ring.Feeds).Retention);
        await CheckSiblingsAsync(kv);
        await CheckCollectionsAsync(node, "small", 1);
        await CheckCollectionsAsync(node, "paged", 800);
        await CheckTransferAsync(kv);
        Assert.Equal(["item/a", "item/c"], await kv.QueryAsync<object>("by-v", 10).Select(entry => entry.Key).ToListAsync());
        foreach (var prefix in (string[])["merged", "strong"])
        {
            await kv.IncrementAsync($"{prefix}/counter");
            Assert.Equal(43, await kv.GetCounterAsync($"{prefix}/counter"));
            Assert.Equal(["a", "c"], (await kv.GetSetAsync($"{prefix}/set")).Order());
            Assert.Equal(KeyValuePair.Create("apple", 4), Assert.Single(await kv.GetMapAsync<int>($"{prefix}/map")));
        }
    }

    /// <summary>A former member updated the diverged keys during a partition. The busy counter's updates are in the commit log.</summary>
    private static async Task CheckMergeableValuesAsync(TestNode node)
    {
        foreach (var (type, change, value) in new[]
        {
            ("counter", """{"add":1}""", "116"),
            ("set", """{"add":["d"]}""", """["a","c","d"]"""),
            ("map", """{"put":{"fig":1}}""", """{"apple":4,"fig":1,"plum":3}"""),
        })
        {
            var diverged = node.Running.Parts.Disk.Stores.Single().Get(RowKey.Of(Encoding.UTF8.GetBytes($"diverged/{type}")))!.Value;
            Assert.Equal(2, RecordCodec.Decode(diverged).Siblings.Length);
            foreach (var prefix in new[] { "merged", "diverged", "strong" })
                Assert.Equal(value, (await node.Http.PostAsync($"/kv:update?key={prefix}/{type}", $$"""{"{{type}}":{{change}}}""")).Text);
        }

        var retry = ("X-AkkaKv-Write-Id", $"{200:x32}-1;retry");
        Assert.Equal("200", (await node.Http.PostAsync("/kv:update?key=busy", """{"counter":{"add":1}}""", retry)).Text);
    }

    /// <summary>The counter and the map were updated again after they had expired, and the set was deleted.</summary>
    private static async Task CheckMergeableHistoryAsync(TestNode node, string prefix)
    {
        foreach (var (type, change, value) in new[]
        {
            ("counter", """{"add":1}""", "3"),
            ("map", """{"put":{"fig":1}}""", """{"apple":3,"fig":1}"""),
            ("set", """{"add":["c"]}""", """["c"]"""),
        })
        {
            Assert.Equal(value, (await node.Http.PostAsync($"/kv:update?key={prefix}/{type}", $$"""{"{{type}}":{{change}}}""")).Text);
        }
    }

    /// <summary>It reads a second copy, because the node removes the changes once they are older than the retention.</summary>
    private static async Task CheckChangeLogAsync(string commit, TestNode node)
    {
        const string Token = "AwXt_sTLgXpBAgHpi6SsrjScnvPZBgAAAQAEBQAAAAAAAADI1gt1";
        using var copy = new TempDirectory();
        GoldenArchive.Extract($"node-{commit}", copy.Path);
        await using var store = LsmStore.Open(copy["store-0"], new StorageOptions(), LocalFileSystem.Instance, TimeProvider.System);
        var (log, self, ring) = (new ChangeStore([store]), node.Running.Parts.Context.Self, node.Running.Parts.Context.Ring!.Document);
        var prefix = new KeyFilter("fed/"u8.ToArray(), IsPrefix: true);
        var position = Assert.Single(Assert.IsType<PrefixToken>(ResumeToken.Parse(Token, ring.ClusterId, prefix)).Positions).Position;

        var page = log.Read(new ChangeRead(prefix.Key, self, position, long.MaxValue, Limit: 10), ring.Feeds[0].Id);

        Assert.Equal(["fed/flushed", "fed/logged"], page.Changes.Select(change => Encoding.UTF8.GetString(change.Key.Span)));
        Assert.InRange(log.CoverageOf(self).Single(coverage => coverage.Journal == ring.Feeds[0].Id).CompleteAfter, 1, position);
    }

    /// <summary>The first key's entry is only in the commit log.</summary>
    private static async Task CheckExpiryIndexAsync(TestNode node)
    {
        var index = ExpiryIndex.Of(node.Running.Parts.Context.Ring!.Document.Feeds.Single(feed => feed.Covers("item/"u8)));
        var (keys, scan) = (node.Running.Parts.Disk.KeyIndexes.Single(), IndexedStore.ScanOf() with { Index = index.Id });
        await Eventually.HoldsAsync(() => keys.Read(scan) is not null, "the index is open");
        var entries = keys.Read(scan)!.Keys;

        var first = new DateTimeOffset(2076, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();
        Assert.Equal(["item/logged", "item/flushed"], IndexedStore.TextOf(entries.Select(IndexEntry.KeyOf)));
        Assert.Equal([first, first + 1_000], entries.Select(entry => ExpiryIndex.TimeOf(entry.Span)));
    }

    private static void CheckNodeLimitsAndBackupMarks(TestNode node)
    {
        Assert.Equal(new NodeLimits(1, 5), node.Running.Parts.Context.Ring!.Document.NodeLimits);
        var lastBackup = node.Running.Parts.Disk.Stores.Single().Get(RowKey.Of(LastBackup.Key.Span))!.Value;
        Assert.Single(LastBackup.MarksIn(RecordCodec.Decode(lastBackup).Versions.Single().Value));
    }

    /// <summary>Two sessions have expired, one from before the restart and one from after it. The third expires in 2076.</summary>
    private static Task CheckIndexedExpiryAsync(TestNode node) => Eventually.HoldsAsync(
        () => ScanKeyIndex(node, "session/", "session0") is ReplicaKeys page && IndexedStore.TextOf(page.Keys) is ["session/live"],
        "the key index skips the expired keys");

    /// <summary>All three have buffered changes, and 1,000 members of the sorted set are stale or have been cleaned up.</summary>
    private static async Task CheckBufferedCollectionsAsync(TestNode node)
    {
        using var client = await node.ConnectRedisAsync();
        var members = Enumerable.Range(1_000, 500).Where(number => number % 50 > 0).Select(number => $"member-{number}").ToList();
        Assert.Equal(members, await ReadAsync("ZRANGE", "zset", "0", "-1"));
        Assert.Equal(members, (await ReadAsync("SMEMBERS", "set")).Order(StringComparer.Ordinal));
        Assert.Equal(members, await ReadAsync("HKEYS", "hash"));
        Assert.Equal(["", "", "1001"], await ReadAsync("ZMSCORE", "zset", "member-999", "member-1000", "member-1001"));
        Assert.Equal(1, (await client.CallAsync("ZADD", "zset", "1", "member-1")).Number);
        Assert.Equal(members.Count + 1, (await client.CallAsync("ZCARD", "zset")).Number);

        async Task<string[]> ReadAsync(params string[] command) =>
            [.. (await client.CallAsync([.. command])).Items.ToArray().Select(item => Encoding.UTF8.GetString(item.Bytes.Span))];
    }

    /// <summary>The node was killed after the commit, while the key lists and most of the intents still existed.</summary>
    private static async Task CheckInterruptedLargeTransactionAsync(TestNode node)
    {
        var transactions = node.Running.Parts.Transactions;
        var sweeper = new DecisionSweeper(transactions.Engine, _ => Task.CompletedTask) { IntervalMilliseconds = 0 };
        var lists = new ListKeys { Prefix = (byte[])[.. TransactionKeys.Prefix, .. "keys/"u8], IsFromNode = true };
        await Eventually.HoldsAsync(async () =>
        {
            await await transactions.CallAsync(_ => Task.FromResult(sweeper.RunAsync(isLeader: true)), CancellationToken.None);
            return await node.Running.Parts.Traffic.Router.AskAsync(lists, Eventually.Limit) is KeyPage { Rows.IsEmpty: true };
        }, "the key lists are deleted");

        using var client = await node.ConnectRedisAsync();
        var numbers = Enumerable.Range(0, 1_200).ToList();
        var values = await client.CallAsync(["MGET", .. numbers.Select(number => $"large/{number:D250}")]);
        Assert.Equal(numbers.Select(number => $"Bulk {number}"), values.Items.ToArray().Select(value => value.ToString()));
    }

    /// <summary>The list was trimmed during a backup, whose flags are still set.</summary>
    private static async Task CheckPlacedListAsync(TestNode node)
    {
        using var client = await node.ConnectRedisAsync();
        Assert.Equal("Integer 1001", await client.TextAsync("RPUSH", "placed", $"{6_000:D200}"));
        var elements = (await client.CallAsync("LRANGE", "placed", 0, -1)).Items.ToArray();
        Assert.Equal(
            Enumerable.Range(5_000, 1_001).Select(number => $"{number:D200}"), elements.Select(element => Encoding.UTF8.GetString(element.Bytes.Span)));
        foreach (var flag in GlobalKeyCopies.Default.Snapshot.All)
            Assert.Contains(node.Running.Parts.Disk.Stores, store => store.Get(RowKey.Of(flag.Span)) is not null);
    }

    private static async Task CheckDigestsAsync(IAkkaKvClient kv, TestNode node)
    {
        var store = node.Running.Parts.Disk.Stores.Single();
        foreach (var key in Enumerable.Range(0, 20).Select(number => $"large/{number}"))
        {
            Assert.Equal(key.PadRight(3_000, '.'), await kv.GetValueAsync<string>(key));
            var rowKey = RowKey.Of(Encoding.UTF8.GetBytes(key));
            Assert.True(store.Holds(rowKey, StoredDigests.Of(rowKey, store.Get(rowKey)!.Value.Span)), key);
        }
    }

    private static async Task CheckUsersAsync(TestNode node)
    {
        Assert.Equal(HttpStatusCode.Unauthorized, (await node.Http.GetAsync("/kv/user/1")).Status);
        await using var reader = Connect(node, "reader");
        Assert.Equal("name-1", await reader.GetValueAsync<string>("user/1"));
        await Assert.ThrowsAsync<AkkaKvAccessException>(() => reader.PutAsync("user/1", "changed"));
    }

    /// <summary>The counter and the first 50 users were restored from a backup.</summary>
    private static async Task CheckRestoredKeysAsync(IAkkaKvClient kv)
    {
        Assert.Equal(43, await kv.AddAsync("strong/counter"));
        await kv.PutAsync("user/0", "renamed");
        Assert.Equal("renamed", await kv.GetValueAsync<string>("user/0"));
    }

    /// <summary>The entries come from a build, from applied notes, and from notes that are only in the commit log.</summary>
    private static async Task CheckFieldIndexAsync(IAkkaKvClient kv)
    {
        Assert.Equal(["item/a", "item/built", "item/unsorted"], await FindAsync(10));
        Assert.Equal(["item/built", "item/changed"], await FindAsync("text"));
        Assert.Empty(await FindAsync("old"));
        foreach (var value in (IndexValue[])[true, -1.5, 0]) Assert.Equal(["item/built"], await FindAsync(value));

        async Task<IEnumerable<string>> FindAsync(IndexValue value) =>
            Assert.IsType<KeyPage>(await kv.SendAsync(new QueryIndex("by-v") { EqualTo = value })).Rows
                .Select(row => Encoding.UTF8.GetString(row.Key.Span));
    }

    private static async Task CheckKeyIndexAsync(IAkkaKvClient kv, TestNode node)
    {
        await kv.PutAsync("user/new", "name");
        await Eventually.HoldsAsync(() => ScanKeyIndex(node, "", "") is ReplicaKeys, "the key index is built");
        var users = Enumerable.Range(0, 100).Select(user => $"user/{user}").Append("user/new").Order(StringComparer.Ordinal);
        Assert.Equal(users, IndexedStore.TextOf(((ReplicaKeys)ScanKeyIndex(node, "user/", "user0")).Keys));
        Assert.Empty(((ReplicaKeys)ScanKeyIndex(node, "deleted", "deletee")).Keys);
    }

    private static ReplicaReply ScanKeyIndex(TestNode node, string from, string until) =>
        new KeyScan(node.Running.Parts.Disk.KeyIndexes, [], IndexedStore.ScanOf(from, until)).Read();

    private static async Task CheckOrdinaryKeysAsync(IAkkaKvClient kv)
    {
        for (var user = 0; user < 100; user++) Assert.Equal($"name-{user}", await kv.GetValueAsync<string>($"user/{user}"));
        Assert.Null(await kv.GetValueAsync<string>("deleted"));
        Assert.Null(await kv.GetValueAsync<string>("expired"));
    }

    /// <summary>These values fill one table for each partition. They are all equal, which keeps the archive small.</summary>
    private static async Task CheckShardedTablesAsync(IAkkaKvClient kv)
    {
        var half = Enumerable.Range(0, 256).SelectMany(seed => SHA256.HashData([(byte)seed])).ToList();
        byte[] blob = [.. half, .. Enumerable.Reverse(half)];
        for (var key = 0; key < 560; key++)
            Assert.Equal(blob, Assert.IsType<Found>(await kv.SendAsync(new Get($"blob/{key}"))).Value.ToArray());
        Assert.Equal("after", await kv.GetValueAsync<string>("changed"));
    }

    private static async Task CheckSiblingsAsync(IAkkaKvClient kv)
    {
        var found = Assert.IsType<Found>(await kv.SendAsync(new Get("siblings")));
        Assert.Equal(["one", "two"], found.Versions.Select(version => Encoding.UTF8.GetString(version.Value.Span)).Order());
        await kv.PutAsync("siblings", "merged", new AkkaKvWriteOptions { Context = (await kv.GetEntryAsync<string>("siblings")).Context });
        Assert.Equal("merged", await kv.GetValueAsync<string>("siblings"));
    }

    /// <summary>The last five siblings exist only as patches in the commit log.</summary>
    private static async Task CheckPatchedSiblingsAsync(IAkkaKvClient kv)
    {
        var found = Assert.IsType<Found>(await kv.SendAsync(new Get("cart")));
        Assert.Equal(
            "abcdefgh".Select(letter => new string(letter, 8_000)),
            found.Versions.Select(version => Encoding.UTF8.GetString(version.Value.Span)).Order());
    }

    /// <summary>The stored value was confirmed by a retry, so a late attempt of its write must not replace a newer value.</summary>
    private static async Task CheckRetryMarkAsync(IAkkaKvClient kv)
    {
        Assert.Equal("first", await kv.GetValueAsync<string>("retried"));
        await kv.PutAsync("retried", "later");
        var id = new WriteId(Guid.ParseExact(new string('1', 32), "N"), 1);
        Assert.IsType<Written>(await kv.SendAsync(new Put("retried", "first") { WriteId = id }));
        Assert.Equal("later", await kv.GetValueAsync<string>("retried"));
    }

    /// <summary>Two keys have an unresolved intent, and the third has a before-image.</summary>
    private static async Task CheckTransactionsAsync(IAkkaKvClient kv, TestNode node)
    {
        Assert.Contains(NodeFeature.Transactions, node.Running.Parts.Context.Ring!.Document.Features);
        Assert.Equal("after", await kv.GetValueAsync<string>("strong/committed"));
        Assert.Equal("before", await kv.GetValueAsync<string>("strong/undecided"));
        Assert.Equal("after", await kv.GetValueAsync<string>("strong/image"));
    }

    private static async Task CheckTransferAsync(IAkkaKvClient kv)
    {
        Assert.IsType<Transacted>(await kv.SendAsync(new Transact([], [new Add("strong/from", -1), new Add("strong/to", 1)])));
        Assert.Equal((-43, 43), (await kv.GetValueAsync<int>("strong/from") ?? 0, await kv.GetValueAsync<int>("strong/to") ?? 0));
    }

    /// <summary>Lookups by member depend on the hash function and the key encodings of the tree.</summary>
    private static async Task CheckCollectionsAsync(TestNode node, string name, int size)
    {
        using var redis = await node.ConnectRedisAsync();
        for (var n = 1; n <= size; n += 37)
        {
            Assert.Equal($"Bulk member-{n}", await redis.TextAsync("LINDEX", $"{name}:list", n - 1));
            Assert.Equal("Integer 1", await redis.TextAsync("SISMEMBER", $"{name}:set", $"member-{n}"));
            Assert.Equal($"Integer {n - 1}", await redis.TextAsync("ZRANK", $"{name}:zset", $"member-{n}"));
            Assert.Equal($"Bulk value-{n}", await redis.TextAsync("HGET", $"{name}:hash", $"member-{n}"));
            Assert.Equal("Integer 1", await redis.TextAsync("XDEL", $"{name}:stream", $"{n}-1"));
        }

        Assert.Equal("Integer 1", await redis.TextAsync("XACK", $"{name}:stream", "workers", "1-1"));
        Assert.Equal($"Integer {size + 1}", await redis.TextAsync("RPUSH", $"{name}:list", "new"));
    }

    private static async Task CheckHashAsync(TestNode node)
    {
        using var redis = await node.ConnectRedisAsync();
        Assert.Equal("Status OK", await redis.TextAsync("AUTH", "root", "golden-root"));
        Assert.Equal("Zoë", Encoding.UTF8.GetString((await redis.CallAsync("HGET", "profile", "name")).Bytes.Span));
        Assert.Equal(new byte[] { 0, 1, 2 }, (await redis.CallAsync("HGET", "profile", "data")).Bytes.ToArray());
        Assert.Equal("Bulk binary name", await redis.TextAsync("HGET", "profile", new byte[] { 255 }));
        Assert.Equal("Integer 43", await redis.TextAsync("HINCRBY", "profile", "visits", 1));
    }

    private static async Task CheckPrefixRuleAsync(IAkkaKvClient kv)
    {
        // The stored keep-concurrent rule still applies.
        await kv.PutAsync("cart/1", "plum");
        Assert.Equal(3, (await kv.GetEntryAsync<string>("cart/1")).Siblings.Count);
    }

    private static async Task CheckRecoveredRingAsync(IAkkaKvClient kv)
    {
        const long storedRevisionFloor = 1_798_225_432_979_000;
        Assert.Equal(43, await kv.AddAsync("strong/counter"));
        Assert.Null(await kv.GetValueAsync<string>("strong/window"));
        await using var lease = await kv.TryAcquireAsync("strong/new-lock", Eventually.Limit);
        Assert.True(lease?.FencingToken > storedRevisionFloor, "The fencing token must exceed the ring's revision floor.");
    }

    private static async Task CheckStrongKeysAsync(IAkkaKvClient kv)
    {
        Assert.Equal("second", await kv.GetValueAsync<string>("strong/document"));
        Assert.Null(await kv.GetValueAsync<string>("strong/deleted"));
        Assert.Equal(43, await kv.AddAsync("strong/counter"));
        var replace = new Put("strong/document", "third") { Condition = new WriteCondition(WriteConditionKind.ETagIs, "0000000000000002") };
        Assert.Equal("3", Assert.IsType<Written>(await kv.SendAsync(replace)).Version);

        await using var lease = await kv.TryAcquireAsync("strong/released", Eventually.Limit);
        Assert.True(lease?.FencingToken > 1, "The fencing token must exceed that of the stored lease.");
    }

    private static async Task CheckTagIndexAsync(int port)
    {
        var types = ConfigurationFactory.ParseString($"""
            akka.loglevel = OFF
            akka.persistence.akkakv.types.item-added = "{typeof(ItemAdded).AssemblyQualifiedName}"
            """);
        using var system = ActorSystem.Create("shop", types.WithFallback(AkkaKvPersistence.ConfigFor($"127.0.0.1:{port}")));
        var materializer = system.Materializer();
        var journal = PersistenceQuery.Get(system).ReadJournalFor<AkkaKvReadJournal>(AkkaKvReadJournal.Identifier);
        var events = await journal.CurrentEventsByTag("order", Offset.NoOffset()).RunWith(Sink.Seq<EventEnvelope>(), materializer);
        Assert.Equal(
            [("order-7", 1, new ItemAdded("apple")), ("order-7", 2, new ItemAdded("apple"))],
            events.Select(stored => (stored.PersistenceId, stored.SequenceNr, stored.Event)));
    }

    /// <summary>The first event of order-1 was written without the index, and was backfilled after the event of order-2.</summary>
    private static async Task CheckAllEventsAsync(int port)
    {
        var settings = ConfigurationFactory.ParseString("akka.loglevel = OFF, akka.persistence.journal.akkakv.all-events = on");
        using var system = ActorSystem.Create("shop", settings.WithFallback(AkkaKvPersistence.ConfigFor($"127.0.0.1:{port}")));
        var journal = PersistenceQuery.Get(system).ReadJournalFor<AkkaKvReadJournal>(AkkaKvReadJournal.Identifier);
        var events = await journal.CurrentAllEvents(Offset.NoOffset()).RunWith(Sink.Seq<EventEnvelope>(), system.Materializer());
        Assert.Equal([("order-2", 1), ("order-1", 1), ("order-1", 2)], events.Select(stored => (stored.PersistenceId, stored.SequenceNr)));
    }

    /// <summary>The actor was restored with two events. During backup 7, it added two more and deleted the first three.</summary>
    private static async Task CheckHeldJournalAsync(IAkkaKvClient kv, int port)
    {
        var head = LogRows.HeadOf(await kv.SendAsync(new Get("akka-persistence/journal/cart/head")));
        Assert.Equal((3, 0), (head.DeletedTo, head.PurgedTo));
        Assert.Equal(0, head.Holds?.DeletedBefore(7));
        var snapshots = SnapshotList.Of(await kv.SendAsync(new Get("akka-persistence/snapshot/cart/index")));
        Assert.Equal([3], snapshots.Entries.Keys);
        Assert.Equal([2, 3], snapshots.Holds[7]);

        var settings = ConfigurationFactory.ParseString("akka.loglevel = OFF");
        using var system = ActorSystem.Create("shop", settings.WithFallback(AkkaKvPersistence.ConfigFor($"127.0.0.1:{port}")));
        var journal = PersistenceQuery.Get(system).ReadJournalFor<AkkaKvReadJournal>(AkkaKvReadJournal.Identifier);
        var events = await journal.CurrentEventsByTag("order", Offset.NoOffset()).RunWith(Sink.Seq<EventEnvelope>(), system.Materializer());
        var remaining = Assert.Single(events);
        Assert.Equal((4, "plum"), (remaining.SequenceNr, remaining.Event));
        Assert.True(((Sequence)remaining.Offset).Value > 1_000_000_000_000_000, "The restore has advanced the index.");
    }

    public sealed record ItemAdded(string Item);
}
