using System.Diagnostics.Metrics;
using System.Net;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;
using Microsoft.Extensions.DependencyInjection;
using static AkkaKv.Node.Tests.TestRestores;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

/// <summary>Drives the steps of a restore one by one. Each test restores its own prefix of one cluster.</summary>
[Trait("Category", "Slow")]
public sealed class RestoreEndpointsTests(RestoreEndpointsTests.Fixture fixture) : IClassFixture<RestoreEndpointsTests.Fixture>
{
    private static readonly HttpClient Client = new();

    private readonly TestCluster _cluster = fixture.Cluster;

    private KvHttp Http => _cluster.Http;

    private NodeParts Parts => _cluster[0].Running.Parts;

    [Fact]
    public async Task Restored_keys_should_be_superseded_with_or_without_a_context_and_then_purged()
    {
        var missing = (await Http.GetAsync("/kv/life/gone?r=all")).Context;
        var id = await BeginAsync(Request(prefix: "life/"));
        await WriteAsync(id, Chunk(("life/merged", RecordOf("a", "b")), ("life/blind", RecordOf("a", "b")), ("life/gone", RecordOf("a"))));

        var siblings = await Http.GetAsync("/kv/life/merged?r=all");
        Assert.Equal((HttpStatusCode.MultipleChoices, $"[restored.{id},2]"), (siblings.Status, siblings.Version));
        await _cluster[1].Http.PutAsync("/kv/life/merged?w=all", "ab", ("X-AkkaKv-Context", siblings.Context));
        await _cluster[2].Http.PutAsync("/kv/life/blind?w=all", "c");
        await Http.DeleteAsync("/kv/life/gone?w=all");
        Assert.Equal(["ab", "c"], await ValuesAsync("life/merged", "life/blind"));

        Assert.NotEqual(missing, (await Http.GetAsync("/kv/life/gone?r=all")).Context);
        await Http.PostAsync("/cluster/compact", "");
        await Eventually.HoldsAsync(
            async () => !(await Http.GetAsync("/cluster/compact")).Json.GetProperty("isRunning").GetBoolean(), "the purge ends");
        var purged = await Http.GetAsync("/kv/life/gone?r=all");
        Assert.Equal((HttpStatusCode.NotFound, missing), (purged.Status, purged.Context));
    }

    [Fact]
    public async Task Bulk_load_should_be_charged_to_the_share_for_backups_on_every_owner()
    {
        var id = await BeginAsync(Request(prefix: "share/"));
        var before = _cluster.Nodes.Select(node => node.Running.Parts.Background.TimeOf(WorkClass.Backup)).ToList();

        await WriteAsync(id, Chunk(("share/key", RecordOf("a"))));

        Assert.All(_cluster.Nodes.Zip(before), node => Assert.True(node.First.Running.Parts.Background.TimeOf(WorkClass.Backup) > node.Second));
    }

    [Fact]
    public async Task Repeated_chunk_should_undo_no_later_write()
    {
        var id = await BeginAsync(Request(prefix: "again/", overwrite: true));
        var chunk = Chunk(("again/same", RecordOf("a")), ("again/put", RecordOf("a")), ("again/strong/count", RecordOf("41")));
        await WriteAsync(id, chunk);
        var etag = (await Http.GetAsync("/kv/again/same")).ETag;
        await Http.PutAsync("/kv/again/put?w=all", "b");
        await Http.PutAsync("/kv/again/strong/count", "42");

        await WriteAsync(id, chunk, node: 1);

        Assert.Equal(["a", "b", "42"], await ValuesAsync("again/same", "again/put", "again/strong/count"));
        Assert.Equal(etag, (await Http.GetAsync("/kv/again/same?r=all")).ETag);
    }

    [Fact]
    public async Task Repeated_writes_should_undo_nothing_after_the_keys_have_forgotten_the_write_id()
    {
        const string Prefix = "again/strong/forgotten/";
        await Http.PutAsync($"/kv/{Prefix}late", "old");
        var id = await BeginAsync(Request(prefix: Prefix, overwrite: true));
        await WriteAsync(id, Chunk(($"{Prefix}first", RecordOf("a"))));
        var restore = (await Parts.Backups.Restores!.ReadAsync())! with { StartedAt = DateTimeOffset.UtcNow.AddMinutes(-10) };
        var writer = new StrongKeyWriter(SendAsync, Parts.Transactions);
        Put[] puts = [.. ((string[])["put", "deleted", "late", "late-missing"]).Select(name => new Put(Prefix + name, "backup"))];
        await writer.WriteAsync(puts[..2], restore, Parts.Context.Ring!, Parts.Backups.Restores!.NewPacer(), CancellationToken.None);
        await Http.PutAsync($"/kv/{Prefix}put", "client");
        await Http.DeleteAsync($"/kv/{Prefix}deleted");
        await Task.WhenAll(puts.Select(put => ForgetAsync(put.Key, restore.WriteId)));

        await writer.WriteAsync(puts, restore, Parts.Context.Ring!, Parts.Backups.Restores!.NewPacer(), CancellationToken.None);

        Assert.Equal(["client", "backup", "backup"], await ValuesAsync($"{Prefix}put", $"{Prefix}late", $"{Prefix}late-missing"));
        Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync($"/kv/{Prefix}deleted")).Status);
    }

    [Fact]
    public async Task Chunk_before_the_checkpoint_should_not_bring_back_a_purged_key()
    {
        var id = await BeginAsync(Request(prefix: "purged/", overwrite: true));
        var chunk = Chunk(("purged/1", RecordOf("a")));
        await WriteAsync(id, chunk);
        await Http.PostAsync($"/cluster/restore:checkpoint?id={id}&position={Token.Of("purged/1"u8).Value + 1:x16}", "");
        await Http.DeleteAsync("/kv/purged/1?w=all");
        await Http.PostAsync("/cluster/compact", "");
        await Eventually.HoldsAsync(
            async () => !(await Http.GetAsync("/cluster/compact")).Json.GetProperty("isRunning").GetBoolean(), "the purge ends");

        await WriteAsync(id, chunk, node: 1);

        Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync("/kv/purged/1?r=all")).Status);
    }

    [Fact]
    public async Task Transaction_retry_should_succeed_only_if_no_restore_has_replaced_its_writes()
    {
        const string Prefix = "again/strong/retry/";
        await Http.PostAsync("/cluster/restore:abort", "");
        var earlier = await Parts.Backups.Restores!.ReadAsync();
        await Eventually.HoldsAsync(
            () => DateTimeOffset.UtcNow - earlier?.EndedAt is not { TotalSeconds: < 3 }, "earlier restores cannot overlap new writes");
        var replaced = await CommitAsync(new Put($"{Prefix}put", "new"));
        var undeleted = await CommitAsync(new Delete($"{Prefix}deleted"));
        var kept = await CommitAsync(new Put($"{Prefix}kept", "new"));
        var updated = await CommitAsync(new Put($"{Prefix}updated", "new"));
        await Http.PutAsync($"/kv/{Prefix}updated", "newer");
        var request = Request(prefix: Prefix, overwrite: true);
        var id = await BeginAsync(request);
        await WriteAsync(id, Chunk(($"{Prefix}deleted", RecordOf("old")), ($"{Prefix}later", RecordOf("old"))));
        var later = await CommitAsync(new Put($"{Prefix}later", "new"));
        await Http.PutAsync($"/kv/{Prefix}later", "newer");
        var during = await CommitAsync(new Put($"{Prefix}during", "new"));
        await WriteAsync(id, Chunk(($"{Prefix}put", RecordOf("old")), ($"{Prefix}during", RecordOf("old"))));
        await Http.PostAsync($"/cluster/restore:finish?id={id}", BodyOf(request));

        foreach (var retry in new[] { replaced, undeleted, during })
            Assert.Equal(RequestTimeout.RestoredKeys, Assert.IsType<RequestTimeout>(await TransactAsync(retry)).Cause);
        Assert.IsType<Transacted>(await TransactAsync(kept));
        Assert.IsType<Transacted>(await TransactAsync(updated));
        Assert.IsType<Transacted>(await TransactAsync(later));
        Assert.Equal(["old", "old", "old"], await ValuesAsync($"{Prefix}put", $"{Prefix}deleted", $"{Prefix}during"));
    }

    [Fact]
    public async Task Overwrite_should_bring_back_the_siblings_of_a_key_that_has_since_been_written_as_a_strong_key()
    {
        await Http.PutAsync("/kv/siblings/key", "resolved");
        var id = await BeginAsync(Request(prefix: "siblings/", overwrite: true));

        await WriteAsync(id, Chunk(("siblings/key", RecordOf("a", "b"))));

        Assert.Equal(HttpStatusCode.MultipleChoices, (await Http.GetAsync("/kv/siblings/key")).Status);
        await Http.PutAsync("/kv/siblings/key", "resolved again");
        Assert.Equal(["resolved again"], await ValuesAsync("siblings/key"));
    }

    [Fact]
    public async Task Large_chunk_should_reach_every_owner_and_skip_expired_keys_and_other_prefixes()
    {
        var value = new string('x', 100_000);
        var expired = RecordOf("a");
        expired = new Record(expired.Vector, [expired.Siblings[0] with { ExpiresAtUnixMilliseconds = 1 }]);
        var keys = Enumerable.Range(0, 2_000).Select(number => $"large/{number}").OrderBy(key => Token.Of(UnicodeText.ToUtf8(key))).Take(12)
            .ToList();
        var id = await BeginAsync(Request(prefix: "large/"));

        var result = await WriteAsync(
            id, Chunk([.. keys.Select(key => (key, RecordOf(value))), ("large/expired", expired), ("other", RecordOf("a"))]));

        Assert.Equal(new RestoreChunkResponse { Keys = keys.Count, Expired = 1 }, result);
        Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync("/kv/other")).Status);
        foreach (var node in _cluster.Nodes)
        {
            var rows = new StoreRows(node.Running.Parts.Disk.Stores);
            Assert.All(keys, key => Assert.True(rows.Get(RowKey.Of(UnicodeText.ToUtf8(key)))?.Length > value.Length));
        }
    }

    [Fact]
    public async Task Malformed_requests_should_store_nothing()
    {
        var id = await BeginAsync(Request(prefix: "bad/"));
        var chunk = Chunk(("bad/1", RecordOf("a")), ("bad/2", RecordOf("a")));

        foreach (var entries in new byte[][] { chunk[..^1], [.. chunk, .. chunk], [.. chunk[..^1], (byte)~chunk[^1]] })
            Assert.Equal(HttpStatusCode.BadRequest, (await PostChunkAsync(id, entries)).Status);
        foreach (var body in new[] { "", "{}", """{"backupId":"1","ring64":"AAAA"}""", """{"backupId":"1","ring64":null}""" })
            Assert.Equal(HttpStatusCode.BadRequest, (await Http.PostAsync("/cluster/restore:begin", body)).Status);

        Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync("/kv/bad/1")).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync("/kv/bad/2")).Status);
    }

    [Fact]
    public async Task Repeated_restore_should_start_over_and_replace_the_first()
    {
        var request = Request(prefix: "repeated/");
        var chunk = Chunk(("repeated/1", RecordOf("a")), ("repeated/2", RecordOf("a", "b")));
        var id = await BeginAsync(request);
        await WriteAsync(id, chunk);
        await Http.PostAsync($"/cluster/restore:checkpoint?id={id}&position=20", "");
        await Http.PostAsync($"/cluster/restore:checkpoint?id={id}&position=10", "");
        Assert.Equal("0000000000000020", (await Http.GetAsync("/cluster/restore")).Json.GetProperty("position").GetString());
        await Http.DeleteAsync("/kv/repeated/1?w=all");

        var other = await Http.PostAsync("/cluster/restore:begin", BodyOf(request with { BackupId = "000002-20260102T000000Z" }));
        var repeated = ApiJson.Deserialize<RestoreResponse>((await Http.PostAsync("/cluster/restore:begin", BodyOf(request))).Body);

        Assert.Equal("NotEmpty", other.Error);
        Assert.Contains($"backup {request.BackupId} was interrupted", other.Message, StringComparison.Ordinal);
        Assert.Equal((true, "0000000000000000"), (repeated.IsRepeat, repeated.Position));
        Assert.Equal(HttpStatusCode.Conflict, (await PostChunkAsync(id, chunk)).Status);
        Assert.Equal(new RestoreChunkResponse { Keys = 2, Existing = 1 }, await WriteAsync(repeated.Id!.Value, chunk));
        Assert.Equal(["a"], await ValuesAsync("repeated/1"));
    }

    [Theory]
    [InlineData("written/", "new")]
    [InlineData("resolved/", "a")]
    public async Task Chunk_without_overwrite_should_be_rejected_if_a_client_has_written_one_of_its_keys(string prefix, string value)
    {
        var id = await BeginAsync(Request(prefix: prefix));
        await Http.PutAsync($"/kv/{prefix}1", value);
        (HttpStatusCode Status, byte[] Body) response = default;

        await Eventually.HoldsAsync(
            async () => (response = await PostChunkAsync(id, Chunk(($"{prefix}1", RecordOf("a", "b"))))).Status
                != HttpStatusCode.ServiceUnavailable,
            "the chunk is compared");

        Assert.Equal("NotEmpty", ApiJson.Deserialize<ErrorResponse>(response.Body).Error);
        Assert.Equal([value], await ValuesAsync($"{prefix}1"));
    }

    [Theory]
    [InlineData(ConflictPolicy.KeepConcurrent)]
    [InlineData(ConflictPolicy.LastWriteWins)]
    [InlineData(ConflictPolicy.Strong)]
    internal async Task Chunk_without_overwrite_should_keep_values_that_clients_write_while_it_is_stored(ConflictPolicy policy)
    {
        var prefix = policy == ConflictPolicy.Strong ? "siblings/race/" : $"race/{policy}/";
        var keys = Enumerable.Range(0, 100).Select(number => $"{prefix}{number}").ToList();
        // The source cluster's clock was ahead. Siblings make even a strong key take the bulk load.
        var (record, ahead) = (RecordOf("a", "b"), HybridTimestamp.Of(DateTimeOffset.UtcNow.AddDays(1).ToUnixTimeMilliseconds()));
        record = new Record(record.Vector, record.Siblings.Select(version => version with { Timestamp = ahead }));
        var id = await BeginAsync(Request(Ring((prefix, policy)), prefix) with { SkipExisting = true });
        await WriteAsync(id, Chunk(($"{prefix}first", record)));

        var storing = WriteAsync(id, Chunk(keys.Select(key => (key, record))));
        var written = new List<string>();
        foreach (var key in keys.TakeWhile(_ => !storing.IsCompleted))
        {
            if ((await Http.PutAsync($"/kv/{key}", "client")).Status < HttpStatusCode.BadRequest) written.Add(key);
        }

        await storing;
        foreach (var key in written) Assert.Contains("\"client\"", (await Http.GetAsync($"/kv/{key}?r=all")).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Check_should_fail_while_another_node_is_read_only()
    {
        var disk = _cluster[1].Running.Parts.Disk;
        var request = Request(prefix: "full/");
        await WriteAsync(await BeginAsync(request), Chunk(("full/1", RecordOf("a"))));
        fixture.Files.OnCall = call =>
            call.Operation == IoOperation.Append && Path.GetFileName(call.Path) == "ring.new" ? IoFault.Fail : IoFault.None;
        try
        {
            await BeginAsync(request);
            await Eventually.HoldsAsync(() => !disk.AcceptsWrites, "n2 is read-only");

            var refused = await Http.PostAsync("/cluster/restore:check", BodyOf(request));

            Assert.Contains("are read-only: n2.", refused.Text, StringComparison.Ordinal);
        }
        finally
        {
            fixture.Files.OnCall = null;
            await Eventually.HoldsAsync(() => disk.AcceptsWrites, "n2 accepts writes");
        }
    }

    [Fact]
    public async Task Every_node_should_report_an_unfinished_restore_until_it_is_aborted()
    {
        var request = Request(prefix: "aborted/");
        var id = await BeginAsync(request);
        await EveryNodeReportsAsync(unfinished: 1);

        var aborted = await _cluster[1].Http.PostAsync("/cluster/restore:abort", "");

        Assert.Equal("aborted", aborted.Json.GetProperty("state").GetString());
        await EveryNodeReportsAsync(unfinished: 0);
        Assert.Equal(HttpStatusCode.Conflict, (await PostChunkAsync(id, Chunk(("aborted/1", RecordOf("a"))))).Status);
        Assert.Equal(HttpStatusCode.Conflict, (await Http.PostAsync($"/cluster/restore:finish?id={id}", BodyOf(request))).Status);

        async Task EveryNodeReportsAsync(int unfinished)
        {
            foreach (var node in _cluster.Nodes)
            {
                await Eventually.HoldsAsync(
                    async () => ClusterStatus.Parse((await node.Http.GetAsync("/cluster/status")).Body).AllFindings!
                        .Count(finding => finding.Kind == "restore-unfinished") == unfinished,
                    $"{node.Name} reports {unfinished} unfinished restores");
            }

            var measured = new List<int>();
            var meters = _cluster.Nodes.Select(node => node.Running.Parts.Context.Meters.Meter).ToList();
            using var listener = new MeterListener();
            listener.InstrumentPublished = (instrument, _) =>
            {
                if (instrument.Name == "akkakv.restore.unfinished" && meters.Contains(instrument.Meter))
                    listener.EnableMeasurementEvents(instrument);
            };
            listener.SetMeasurementEventCallback<int>((_, value, _, _) => measured.Add(value));
            listener.Start();
            listener.RecordObservableInstruments();
            Assert.Equal(meters.Select(_ => unfinished), measured);
        }
    }

    [Fact]
    public async Task Owner_that_is_down_should_get_the_restored_keys_through_a_hint()
    {
        await Http.PutAsync("/kv/down/1?w=all", "replaced");
        await _cluster[2].StopAsync();
        try
        {
            await Eventually.HoldsAsync(async () => await TestCluster.UpAsync(_cluster[0]) == 2, "n1 sees that n3 is down");
            var id = await BeginAsync(Request(prefix: "down/", overwrite: true));

            Assert.Equal(["n3"], (await WriteAsync(id, Chunk(("down/1", RecordOf("a"))))).HintedNodes!);
        }
        finally
        {
            await _cluster[2].StartAsync();
            await _cluster.ConnectedAsync();
        }

        var returned = _cluster[2].Running.Parts;
        await Eventually.HoldsAsync(
            () => new StoreRows(returned.Disk.Stores).Get(RowKey.Of("down/1"u8)) is { } record
                && RecordCodec.Decode(record).Versions is [{ Value.Span: [(byte)'a'] }],
            "n3 has only the restored value");
    }

    private Task<ClientReply> SendAsync(IProtocolMessage request) => Parts.Traffic.Router.AskAsync(request, TimeSpan.FromSeconds(30));

    /// <summary>A key remembers few old writers, including those whose retried write it has rejected.</summary>
    private async Task ForgetAsync(ReadOnlyMemory<byte> key, WriteId id)
    {
        for (var i = 1UL; i <= Register.RememberedLimit + 2; i++)
        {
            var retry = new WriteId(Guid.NewGuid(), id.Number + i, IsRetry: true);
            await SendAsync(new Delete(key) { Condition = new WriteCondition(WriteConditionKind.ETagIs, "0"), WriteId = retry });
        }

        Assert.IsType<StaleWrite>(await SendAsync(new Put(key, "x"u8.ToArray()) { WriteId = id }));
    }

    private Task<ClientReply> TransactAsync(Transact request)
    {
        var reply = new TaskCompletionSource<ClientReply>(TaskCreationOptions.RunContinuationsAsynchronously);
        Parts.Transactions.Run(request, TimeSpan.FromSeconds(30), reply.SetResult);
        return reply.Task;
    }

    /// <summary>Commits a transaction, and returns its retry.</summary>
    private async Task<Transact> CommitAsync(ClientRequest write)
    {
        var request = new Transact([], [write]) { WriteId = new WriteIdSource().NextStamp().AsRetry() };
        await Eventually.HoldsAsync(async () => await TransactAsync(request) is Transacted, "the transaction commits");
        return request;
    }

    private async Task<long> BeginAsync(RestoreRequest request)
    {
        var response = await Http.PostAsync("/cluster/restore:begin", BodyOf(request));
        Assert.True(response.Status == HttpStatusCode.OK, response.Text);
        return response.Json.GetProperty("id").GetInt64();
    }

    /// <summary>Retries as the CLI does, because the owners may not have the restore's ring yet.</summary>
    private async Task<RestoreChunkResponse> WriteAsync(long id, byte[] entries, int node = 0)
    {
        (HttpStatusCode Status, byte[] Body) response = default;
        await Eventually.HoldsAsync(
            async () => (response = await PostChunkAsync(id, entries, node)).Status != HttpStatusCode.ServiceUnavailable,
            "a chunk is stored");
        Assert.Equal(HttpStatusCode.OK, response.Status);
        return ApiJson.Deserialize<RestoreChunkResponse>(response.Body);
    }

    private async Task<(HttpStatusCode Status, byte[] Body)> PostChunkAsync(long id, byte[] entries, int node = 0)
    {
        using var content = new ByteArrayContent(entries);
        using var response = await Client.PostAsync(new Uri(_cluster[node].Http.Address, $"/cluster/restore:chunk?id={id}"), content);
        return (response.StatusCode, await response.Content.ReadAsByteArrayAsync());
    }

    private Task<string[]> ValuesAsync(params string[] keys) =>
        Task.WhenAll(keys.Select(async key =>
            (await Http.GetAsync($"/kv/{key}?r=all")).Json.GetProperty("value").GetString()!));

    public sealed class Fixture : IAsyncLifetime
    {
        internal TestCluster Cluster { get; private set; } = null!;

        /// <summary>The disk of n2.</summary>
        internal FaultInjectionFileSystem Files { get; } = new();

        public async Task InitializeAsync()
        {
            Cluster = new TestCluster(3, """akkakv.cluster { partitions = 16, consistency.strong = ["again/strong/", "siblings/"] }""");
            Cluster[1].Configure = services => services.AddSingleton<IFileSystem>(Files);
            await Cluster.StartAllAsync();
        }

        public Task DisposeAsync() => Cluster.DisposeAsync().AsTask();
    }
}
