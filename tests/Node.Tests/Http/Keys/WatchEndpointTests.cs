using System.Net;
using System.Net.ServerSentEvents;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Collection(SharedCluster.Name)]
public sealed class WatchEndpointTests(SharedCluster shared) : IDisposable
{
    private readonly HttpClient _http = new();
    private readonly string _prefix = $"{Guid.NewGuid():N}/";

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task Watch_should_list_and_then_report_changes_in_the_form_of_a_listing()
    {
        var first = await shared.Http.PutAsync($"/kv/{_prefix}cart?w=all", "a");
        await shared.Http.PutAsync($"/kv/{_prefix}cart?w=all", "b", ("X-AkkaKv-Context", first.Context));
        await shared.Http.PutAsync($"/kv/{_prefix}cart?w=all", [0xfe], ("X-AkkaKv-Context", first.Context));
        using var confirmed = await ConfirmedWatch.OpenAsync(shared.Cluster[1], _prefix);
        await using var events = await OpenAsync(shared.Cluster[1], $"prefix={_prefix}&existing=true");
        var listing = await events.UntilAsync(item => item.EventType == "caught-up");
        var line = (await shared.Http.GetAsync($"/kv?prefix={_prefix}&order=key")).Text.TrimEnd();
        Assert.Contains("\"siblings\"", line, StringComparison.Ordinal);
        Assert.Equal("""{"type":"put",""" + line[1..], listing[0].Data);

        const string Forged = "x\n\nevent: delete\rdata: {}\r\nid: 1\u2028\n\n";
        var target = KvHttp.InQuery([.. Encoding.UTF8.GetBytes(_prefix), (byte)'\n', 0xff]);
        await shared.Http.PutAsync(target, Forged);
        var put = (await events.UntilAsync(item => item.Data.Contains("key64", StringComparison.Ordinal)))[^1];
        Assert.Equal(("put", Forged), (put.EventType, Field(put, "value")));
        await shared.Http.DeleteAsync(target);
        var delete = (await events.UntilAsync(item => item.EventType == "delete"))[^1];
        Assert.Equal($$"""{"type":"delete","key64":"{{Field(put, "key64")}}"}""", delete.Data);

        var api = new OpenApiChecker((await shared.Http.GetAsync("/openapi.json")).Text);
        var headers = new Dictionary<string, string> { ["Content-Type"] = "text/event-stream" };
        var data = string.Join('\n', listing.Append(put).Append(delete).Select(item => item.Data));
        Assert.Empty(api.ResponseErrors("GET /kv:watch", new KvResponse(HttpStatusCode.OK, headers, Encoding.UTF8.GetBytes(data))));
    }

    [Fact]
    public async Task Json_value_with_line_breaks_should_stay_in_one_event()
    {
        await shared.Http.PutAsync($"/kv/{_prefix}a?w=all", "{\r\n\n\"n\":1}\n");

        await using var events = await OpenAsync(shared.Cluster[0], $"prefix={_prefix}&existing=true&json=true");

        var put = (await events.UntilAsync(item => item.EventType == "caught-up"))[0];
        Assert.Equal(1, JsonElement.Parse(put.Data).GetProperty("json").GetProperty("n").GetInt32());
    }

    [Fact]
    public async Task Last_event_id_should_resume_at_another_node_without_a_new_listing()
    {
        string id;
        using (await ConfirmedWatch.OpenAsync(shared.Cluster[0], _prefix))
        await using (var first = await OpenAsync(shared.Cluster[0], $"prefix={_prefix}"))
            id = (await first.UntilAsync(item => item.EventType == "caught-up"))[^1].EventId!;
        await shared.Http.PutAsync($"/kv/{_prefix}missed?w=all", "1");

        using var confirmed = await ConfirmedWatch.OpenAsync(shared.Cluster[2], _prefix);
        await using var second = await OpenAsync(shared.Cluster[2], $"prefix={_prefix}&values=false&resume=outdated", ("Last-Event-ID", id));
        var events = await second.UntilAsync(item => item.EventType == "put");
        Assert.DoesNotContain(events, item => item.EventType == "reset");
        Assert.Equal(($"{_prefix}missed", null), (Field(events[^1], "key"), Field(events[^1], "value")));
    }

    /// <summary>The encoder keeps one batch for the whole process, so a watch of another test can replace it.</summary>
    [Fact]
    public async Task Watchers_that_get_the_same_events_should_share_their_encoding()
    {
        var batch = new WatchBatch([new KeyDeleted("a"u8.ToArray())], "first");
        static ReadOnlyMemory<byte> Encode(WatchBatch batch) => ServerSentEvents.Encode(batch, ValueFormat.Text, isFirst: false);

        await Eventually.HoldsAsync(() => Encode(batch).Equals(Encode(batch with { })), "an equal batch is not encoded again");

        Assert.EndsWith("id: second\n\n", Encoding.UTF8.GetString(Encode(batch with { ResumeToken = "second" }).Span), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "either key or prefix")]
    [InlineData("key=a&prefix=a", "either key or prefix")]
    [InlineData("key=", "key is empty")]
    [InlineData("key=a&existing=maybe", "true or false")]
    [InlineData("key=a&limit=1", "Unknown parameter")]
    [InlineData("prefix=a&resume=nonsense", "token")]
    public async Task Invalid_watch_should_be_rejected_with_a_status(string query, string expected)
    {
        var response = await shared.Http.GetAsync($"/kv:watch?{query}", ("Accept", "text/event-stream"));
        Assert.Equal(HttpStatusCode.BadRequest, response.Status);
        Assert.Contains(expected, response.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Node_without_a_ring_should_let_an_event_source_reconnect()
    {
        await using var cluster = new TestCluster();
        await cluster[0].StartAsync();
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await cluster.Http.GetAsync("/kv:watch?key=a")).Status);
        var response = await cluster.Http.GetAsync("/kv:watch?key=a", ("Accept", "text/event-stream"));
        Assert.Equal(HttpStatusCode.OK, response.Status);
        Assert.StartsWith("retry: 1000\nevent: failure\ndata: {\"type\":\"failure\",\"error\":\"NotReady\"", response.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Watch_should_need_the_right_to_read_for_as_long_as_it_runs()
    {
        await using var cluster = await OneNode.StartAsync();
        var (ann, root) = (Login(TestUsers.Ann), Login(TestUsers.Root));
        await using var events = await OpenAsync(cluster[0], "prefix=app/", ann);
        await events.UntilAsync(item => item.EventType == "caught-up");
        var policy = TestUsers.Policy(AccessMode.Enforced);
        await cluster[0].UseAsync(policy);
        Assert.Equal(HttpStatusCode.Unauthorized, (await cluster.Http.GetAsync("/kv:watch?prefix=app/")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await cluster.Http.GetAsync("/kv:watch?prefix=app", ann)).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await cluster.Http.GetAsync("/kv:watch?key=other", ann)).Status);
        await cluster.Http.PutAsync("/kv/app/a", "allowed", root);
        Assert.Equal("allowed", Field(await events.NextAsync(), "value"));

        await cluster[0].UseAsync(policy with { Users = [policy.Users[0] with { Grants = [] }, policy.Users[1]] });
        await cluster.Http.PutAsync("/kv/app/a", "secret", root);
        Assert.Equal("Forbidden", Field(await events.NextAsync(), "error"));
        Assert.False(await events.MoveNextAsync());
    }

    [Fact]
    [Soak("nodes")]
    public async Task Idle_watch_should_get_keep_alives_and_a_client_that_does_not_read_should_be_dropped()
    {
        await using var cluster = await OneNode.StartAsync("akkakv.watch.progress-interval = 1s");
        var parts = cluster[0].Running.Parts;
        using var lines = new StreamReader(await _http.GetStreamAsync(new Uri(cluster.Http.Address, "/kv:watch?prefix=idle")));
        await ReadUntilAsync(lines, ": keep-alive");
        Assert.StartsWith("id: ", await lines.ReadLineAsync(), StringComparison.Ordinal);

        using var stalled = await StallAsync(cluster[0]);
        await Eventually.HoldsAsync(() => parts.Watches.Count == 1, "only the idle watch is left");
        await Eventually.HoldsAsync(() => parts.Traffic.Unread.Bytes == 0, "the batch of the stalled client is released");
        await Assert.ThrowsAsync<IOException>(() => Eventually.CompletesAsync(stalled.GetStream().CopyToAsync(Stream.Null), "a reset"));
    }

    /// <summary>If the host's shutdown timeout aborted the streams instead, the client that reads would see an error.</summary>
    [Fact]
    public async Task Stopping_node_should_end_its_watches_even_if_a_client_does_not_read()
    {
        await using var cluster = await OneNode.StartAsync("akkakv.watch.progress-interval = 60s");
        using var stalled = await StallAsync(cluster[0]);
        await Eventually.HoldsAsync(() => cluster[0].Running.Parts.Traffic.Unread.Bytes > 0, "the batch counts as unread");
        await using var events = await OpenAsync(cluster[0], "key=a");
        await events.UntilAsync(item => item.EventType == "caught-up");

        var stop = cluster[0].StopAsync();
        Assert.Equal("NotReady", Field(await events.NextAsync(), "error"));
        Assert.False(await events.MoveNextAsync());
        await Eventually.CompletesAsync(stop, "the node has stopped");
    }

    private static string? Field(SseItem<string> item, string name) =>
        JsonElement.Parse(item.Data).TryGetProperty(name, out var value) ? value.GetString() : null;

    private static (string, string) Login(string user) => ("Authorization", $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes(user))}");

    /// <summary>Opens a watch, and stops reading before a batch that is larger than the socket buffers, because JSON escapes each byte.</summary>
    private static async Task<TcpClient> StallAsync(TestNode node)
    {
        var client = new TcpClient { ReceiveBufferSize = 4096 };
        await client.ConnectAsync(IPAddress.Loopback, node.Http.Address.Port);
        await client.GetStream().WriteAsync("GET /kv:watch?prefix=large HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray());
        using var lines = new StreamReader(client.GetStream(), leaveOpen: true);
        await ReadUntilAsync(lines, "event: caught-up");
        await node.Http.PutAsync("/kv/large", new byte[1024 * 1024]);
        return client;
    }

    private static async Task ReadUntilAsync(StreamReader lines, string expected)
    {
        while (await Eventually.CompletesAsync(lines.ReadLineAsync(), expected) is var line && line != expected) Assert.NotNull(line);
    }

    private async Task<IAsyncEnumerator<SseItem<string>>> OpenAsync(TestNode node, string query, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(node.Http.Address, $"/kv:watch?{query}"));
        foreach (var (name, value) in headers) request.Headers.Add(name, value);
        var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal((HttpStatusCode.OK, "text/event-stream"), (response.StatusCode, response.Content.Headers.ContentType?.MediaType));
        return ReadAsync().GetAsyncEnumerator();

        async IAsyncEnumerable<SseItem<string>> ReadAsync()
        {
            using var open = response;
            await foreach (var item in SseParser.Create(await open.Content.ReadAsStreamAsync()).EnumerateAsync()) yield return item;
        }
    }
}
