using System.Diagnostics.Metrics;
using System.Net;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Soak("backup")]
public sealed class BackupEndpointsTests
{
    private const string Export = "/cluster/backup:export?snapshot=0";

    [Fact]
    public async Task Export_should_contain_writes_that_only_a_stopped_node_and_a_fallback_node_acknowledged()
    {
        await using var cluster = await TestCluster.StartAsync(4, "akkakv.cluster { expect = 4, partitions = 16 }");
        var streamed = 0L;
        using var listener = Listen(cluster, "akkakv.transfer.served", bytes => Interlocked.Add(ref streamed, bytes));
        var value = new string('x', 1000);
        await Task.WhenAll(Enumerable.Range(0, 200).Select(key => PutAsync(cluster[0], $"{key}?w=all", value)));

        // n1 owns about three quarters of the keys, and needs only one copy of the others.
        Assert.Equal(200, (await ExportAsync(cluster[0])).Count);
        Assert.InRange(Interlocked.Read(ref streamed), 1, 100 * value.Length);

        await Task.WhenAll(cluster[1].StopAsync(), cluster[2].StopAsync());
        await Eventually.HoldsAsync(async () => await TestCluster.UpAsync(cluster[0]) == 2, "n1 sees that two nodes are down");
        await Task.WhenAll(Enumerable.Range(0, 200).Select(key => PutAsync(cluster[0], $"sloppy-{key}", "new")));
        var refused = await cluster.Http.PostAsync($"{Export}&first=0&last=1", "");
        Assert.Equal((HttpStatusCode.ServiceUnavailable, "BackupIncomplete"), (refused.Status, refused.Error));
        Assert.Contains("n2 (unreachable), n3 (unreachable)", refused.Message, StringComparison.Ordinal);

        // The export runs while n1 hands off its hints, and n4's hints stay undelivered.
        await cluster[3].StopAsync();
        await Task.WhenAll(cluster[1].StartAndServeAsync(), cluster[2].StartAndServeAsync());
        var rows = await ExportAsync(cluster[1]);
        Assert.Equal(400, rows.Count);
        Assert.All(Enumerable.Range(0, 200), key => Assert.Equal("new", rows[$"sloppy-{key}"]));
    }

    [Fact]
    public async Task Routes_should_need_an_admin_reject_bad_input_and_remember_the_last_backup()
    {
        const string Admin = "admin-token-for-tests", Viewer = "viewer-token-for-tests";
        await using var cluster = new TestCluster(1, $$"""
            akkakv.cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1 }
            akkakv.http { admin-token = {{Admin}}, viewer-token = {{Viewer}} }
            """);
        await cluster[0].StartAndServeAsync();
        foreach (var route in new[] { "metadata", "export?first=0&last=1", "record" })
            Assert.Equal(HttpStatusCode.Forbidden, (await PostAsync(route, "", Viewer)).Status);

        var ring = RingCodec.Decode((await PostAsync("metadata?snapshot=0", "")).Json.GetProperty("ring").GetBytesFromBase64());
        Assert.Equal(new byte[32], ring.ContextKey);
        Assert.Equal("WrongCluster", (await PostAsync($"export?snapshot=0&first=0&last=1&cluster={Guid.NewGuid()}", "")).Error);
        (string Route, string Body)[] invalid =
        [
            ("export?snapshot=0", ""), ("export?snapshot=0&first=2&last=1", ""), ("export?snapshot=0&first=-1&last=1", ""),
            ("export?snapshot=0&first=0&last=1", "short"), ("export?snapshot=0&first=0&last=1", "a digest of 16 B"),
            ("export?snapshot=0&first=0&last=1", new string('x', 960_016)),
            ("record", "{"), ("record", """{"id":"<b>","startedAt":"2020-01-01T00:00:00Z"}"""),
            ("record", """{"id":"1","startedAt":"2999-01-01T00:00:00Z"}"""),
        ];
        foreach (var (route, body) in invalid) Assert.Equal(HttpStatusCode.BadRequest, (await PostAsync(route, body)).Status);
        Assert.Null(await LastBackupAsync());

        await PostAsync("record", """{"id":"1","startedAt":"2020-01-01T00:00:00Z"}""");
        await PostAsync("record", """{"id":"2","startedAt":"2020-01-02T00:00:00Z"}""");
        await cluster[0].StopAsync();
        await cluster[0].StartAndServeAsync();

        await Eventually.HoldsAsync(async () => await LastBackupAsync() == "2", "the restarted node reports the last backup");
        var age = 0L;
        using var listener = Listen(cluster, "akkakv.backup.age", seconds => age = seconds);
        listener.RecordObservableInstruments();
        Assert.True(age > TimeSpan.FromDays(365).TotalSeconds);

        Task<KvResponse> PostAsync(string route, string body, string token = Admin) =>
            cluster.Http.PostAsync($"/cluster/backup:{route}", body, ("Authorization", $"Bearer {token}"));

        async Task<string?> LastBackupAsync() =>
            ClusterStatus.Parse((await cluster.Http.GetAsync("/cluster/status", ("Authorization", $"Bearer {Viewer}"))).Body).LastBackup?.Id;
    }

    private static Task PutAsync(TestNode node, string target, string value) => node.Http.PutUntilWrittenAsync($"/kv/{target}", value);

    private static async Task<Dictionary<string, string>> ExportAsync(TestNode node)
    {
        var rows = new Dictionary<string, string>();
        for (var first = 0UL; ;)
        {
            KvResponse response = null!;
            await Eventually.HoldsAsync(
                async () => (response = await node.Http.PostAsync($"{Export}&first={first}&last={ulong.MaxValue}", "")).Status == HttpStatusCode.OK,
                () => $"the export succeeds: {response.Text}");
            for (ReadOnlyMemory<byte> rest = response.Body.AsMemory(ExportedRange.Bytes); !rest.IsEmpty;)
            {
                foreach (var (key, record) in BackupEntry.Read(ref rest).Rows)
                    rows.Add(Encoding.UTF8.GetString(key.Span), Encoding.UTF8.GetString(RecordCodec.Decode(record).Versions[0].Value.Span));
            }

            first = unchecked(ExportedRange.Read(response.Body).Last + 1);
            if (first == 0) return rows;
        }
    }

    private static MeterListener Listen(TestCluster cluster, string name, Action<long> onValue)
    {
        var meters = cluster.Nodes.Select(node => node.Running.Parts.Context.Meters.Meter).ToHashSet();
        var listener = new MeterListener
        {
            InstrumentPublished = (instrument, self) =>
            {
                if (instrument.Name == name && meters.Contains(instrument.Meter)) self.EnableMeasurementEvents(instrument);
            },
        };
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => onValue(value));
        listener.Start();
        return listener;
    }
}
