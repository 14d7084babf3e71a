using System.Net;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class BackupSnapshotTests : IAsyncLifetime
{
    private TestCluster _cluster = null!;

    private NodeParts Parts => _cluster[0].Running.Parts;

    public async Task InitializeAsync() =>
        _cluster = await OneNode.StartAsync("""akkakv { cluster { partitions = 8, consistency.strong = ["a", "b", "c"] }, request.timeout = 60s }""");

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Export_should_omit_later_transactions_until_its_snapshot_is_lost()
    {
        Assert.Equal("snapshot=0", await BeginAsync());
        Assert.Equal(HttpStatusCode.OK, (await PostAsync($"metadata?snapshot=0&cluster={Parts.Context.Ring!.Document.ClusterId}")).Status);
        Assert.DoesNotContain(NodeFeature.Transactions, Parts.Context.Ring.Document.Features);
        await CommitAsync(new Put("a", "1"), new Put("b", "1"));
        await AssertLostAsync("snapshot=0");

        var first = await BeginAsync();
        await CommitAsync(new Put("a", "2"), new Delete("b"), new Put("c", "2"));
        Assert.Equal("a=1 b=1", await ExportAsync(first));
        Assert.Equal("SnapshotBusy", (await PostAsync("begin")).Error);
        await PostAsync($"end?{first}");
        await AssertLostAsync(first);

        var second = await BeginAsync();
        await PostAsync($"end?{first}");
        Assert.Equal("a=2 c=2", await ExportAsync(second));
        await Parts.RingChanges.ProposeAsync(ring => RingChange.Apply(ring, [new RuleEdit([.. "a"u8], ConflictPolicy.Siblings)]));
        // The node asks for a retry until its store has the new ring too.
        await Eventually.HoldsAsync(
            async () => (await PostAsync($"export?first=0&last=1&{second}")).Status != HttpStatusCode.ServiceUnavailable,
            "the store uses the new ring");
        await AssertLostAsync(second);
        Assert.Equal(HttpStatusCode.BadRequest, (await PostAsync("export?first=0&last=1&snapshot=x")).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await PostAsync("export?first=0&last=1")).Status);
    }

    private Task<KvResponse> PostAsync(string step) => _cluster.Http.PostAsync($"/cluster/backup:{step}", "");

    private async Task<string> BeginAsync() => $"snapshot={(await PostAsync("begin")).Json.GetProperty("snapshot").GetString()}";

    private async Task AssertLostAsync(string query) => Assert.Equal("SnapshotLost", (await PostAsync($"export?first=0&last=1&{query}")).Error);

    private async Task CommitAsync(params ClientRequest[] operations) =>
        Assert.IsType<Transacted>(await Parts.Traffic.Router.AskAsync(new Transact([], [.. operations]), Eventually.Limit));

    private async Task<string> ExportAsync(string query)
    {
        var (rows, next) = (new List<BackupRow>(), 0UL);
        do
        {
            var response = await PostAsync($"export?first={next}&last={ulong.MaxValue}&{query}");
            Assert.Equal(HttpStatusCode.OK, response.Status);
            for (ReadOnlyMemory<byte> rest = response.Body.AsMemory(ExportedRange.Bytes); !rest.IsEmpty;) rows.AddRange(BackupEntry.Read(ref rest).Rows);
            next = unchecked(ExportedRange.Read(response.Body).Last + 1);
        }
        while (next != 0);
        Assert.DoesNotContain(rows, row => RecordOutline.Of(row.Record.Span).HasTransactionState);
        return string.Join(' ', rows.Select(row => $"{Text(row.Key)}={Text(RegisterCodec.Decode(row.Record).Register.Value)}").Order());

        static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
    }
}
