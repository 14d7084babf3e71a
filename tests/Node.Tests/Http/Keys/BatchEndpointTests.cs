using System.Net;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Collection(SharedCluster.Name)]
public sealed class BatchEndpointTests(SharedCluster shared)
{
    [Fact]
    public void Wire_format_should_not_change() => Assert.Equal(
        "02000000" + "0100" + "0700000000000000" + "E8030000" + "AABB",
        Convert.ToHexString(BatchFormat.Encode([new(7, (MessageKind)1, TimeSpan.FromSeconds(1), new byte[] { 0xAA, 0xBB })]).Span));

    [Theory]
    [InlineData(2000, 10)]
    [InlineData(12, 1024 * 1024)]
    [Trait("Category", "Slow")]
    public async Task Client_should_work_over_http_alone(int count, int valueBytes)
    {
        await using var cluster = await TestCluster.StartAsync(
            1, "akkakv.cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1 }");
        var address = cluster.Http.Address.Authority;
        await using var kv = AkkaKvCluster.Connect(
            new AkkaKvOptions { Endpoints = [address], Timeout = Eventually.Limit, DisableDirectConnections = true });
        var values = Enumerable.Range(0, count).ToDictionary(number => $"k{number}", number => $"{number}".PadRight(valueBytes));
        await kv.PutManyAsync(values);
        var read = await Task.WhenAll(values.Keys.Take(200).Select(key => kv.GetValueAsync<string>(key)));
        Assert.Equal(values.Values.Take(200), read);
        Assert.Equal(count, await kv.ScanAsync<string>("k").CountAsync());
    }

    [Fact]
    public async Task Only_client_requests_should_be_executed()
    {
        IProtocolMessage[] messages =
            [new LaneHello(Guid.Empty, new ReplicaId(1), "n9", 1, 1, 1), new LaneAck(1, 1), new Get("batch/none")];
        var (status, body) = await PostAsync(Encode(messages));
        Assert.Equal(HttpStatusCode.OK, status);
        Assert.Equal(
            [typeof(BadRequest), typeof(BadRequest), typeof(NotFound)],
            BatchFormat.Decode(body).OrderBy(item => item.Number).Select(item => ProtocolCodec.Decode(item.Kind, item.Body).GetType()));
    }

    [Fact]
    public async Task Steps_of_transactions_should_be_rejected()
    {
        var (key, attempt) = ("batch/step"u8.ToArray(), new AttemptId(Guid.NewGuid(), 1));
        IProtocolMessage[] steps =
            [new ReadKey(key), new StageIntent(key, new Intent(attempt)), new ResolveIntent(key, attempt, true), new Reserve(key, TimeSpan.Zero)];
        var replies = BatchFormat.Decode((await PostAsync(Encode(steps))).Item2).Select(item => ProtocolCodec.Decode(item.Kind, item.Body));
        Assert.Equal(steps.Length, replies.Count(reply => reply is BadRequest bad && bad.Message.Contains("Only nodes", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Empty_message_of_any_kind_should_never_get_a_peer_response()
    {
        foreach (var kinds in Enum.GetValues<MessageKind>().Chunk(BatchFormat.MaximumItems))
        {
            var (_, body) = await PostAsync(
                BatchFormat.Encode([.. kinds.Select(kind => new LaneItem((ulong)kind, kind, default, default))]));
            var replies = BatchFormat.Decode(body);
            Assert.Equal(kinds.Length, replies.Count);
            Assert.All(
                replies.Where(reply => (MessageKind)reply.Number is not (MessageKind.Scan or MessageKind.ClientRingQuery or MessageKind.DataCenterQuery or MessageKind.Declare or MessageKind.Transact)),
                reply => Assert.Equal(MessageKind.Failure, reply.Kind));
        }
    }

    [Fact]
    public async Task Malformed_oversized_or_cross_origin_batch_should_execute_nothing()
    {
        var put = new Put("batch/refused", "x");
        Assert.Equal(HttpStatusCode.BadRequest, (await PostAsync(Encode([put, put])[..^1])).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await PostAsync(Encode(Enumerable.Repeat(put, BatchFormat.MaximumItems + 1)))).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await PostAsync(Encode([put]), contentType: "text/plain")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await PostAsync(Encode([put]), origin: "http://other.example")).Status);
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, (await PostAsync(new byte[BatchFormat.MaximumRequestBytes + 1])).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await shared.Http.GetAsync("/kv/batch/refused")).Status);
    }

    private static ReadOnlyMemory<byte> Encode(IEnumerable<IProtocolMessage> messages) => BatchFormat.Encode(
        [.. messages.Select((message, at) =>
            new LaneItem((ulong)at, ProtocolCodec.KindOf(message), Eventually.Limit, ProtocolCodec.Encode(message)))]);

    private async Task<(HttpStatusCode Status, byte[] Body)> PostAsync(
        ReadOnlyMemory<byte> body, string contentType = BatchFormat.ContentType, string? origin = null)
    {
        using var http = new HttpClient { DefaultRequestHeaders = { ExpectContinue = true } };
        using var content = new ReadOnlyMemoryContent(body) { Headers = { ContentType = new(contentType) } };
        if (origin is not null) http.DefaultRequestHeaders.Add("Origin", origin);
        using var response = await http.PostAsync(new Uri(shared.Http.Address, BatchFormat.Path), content);
        return (response.StatusCode, await response.Content.ReadAsByteArrayAsync());
    }
}
