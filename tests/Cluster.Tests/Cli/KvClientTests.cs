using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Cli.Tests;

public sealed class KvClientTests
{
    private static readonly RetryPolicy NoPauses = new(0, 0, 0);

    [Fact]
    public async Task Client_should_carry_every_byte_of_a_key()
    {
        await using var server = await FakeServer.OpenAsync();
        var everyByte = Enumerable.Range(0, 256).Select(value => (byte)value).ToArray();

        await SendAsync(KvRequest.Put(everyByte, "v"u8.ToArray(), null), TimeProvider.System, server.Address);

        Assert.Equal(everyByte, server.Seen.Single().Key);
    }

    [Fact]
    public async Task Https_request_to_a_plain_server_should_suggest_http()
    {
        await using var server = await FakeServer.OpenAsync();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });

        var error = await Assert.ThrowsAsync<HttpRequestException>(() => http.GetAsync(new Uri($"https://{server.Address.Authority}/")));

        Assert.Equal(ConnectionFault.NotTls, ConnectionFaults.Of(error));
    }

    [Fact]
    public void Advice_should_follow_the_most_specific_fault_of_all_servers()
    {
        var tried = new TriedServers(notify: null, TimeSpan.FromSeconds(1), TimeProvider.System);
        var closed = new HttpRequestException("failed", new HttpIOException(HttpRequestError.ResponseEnded));

        tried.Failed(new Uri("http://127.0.0.1:1"), "closed", fault: ConnectionFaults.Of(closed));
        tried.Failed(new Uri("http://127.0.0.1:2"), "slow", fault: ConnectionFaults.Of(new TimeoutException()));

        Assert.Equal(ConnectionFault.ClosedEarly, tried.Fault);
    }

    [Fact]
    public async Task Client_should_reuse_the_write_id_and_mark_retries()
    {
        await using var server = await FakeServer.OpenAsync();
        server.FailFirst(FakeServer.Drop, FakeServer.Answer(503, "Timeout"));

        var response = await SendAsync(PutOfK(), TimeProvider.System, server.Address);

        var ids = server.Seen.Select(seen => seen.WriteId).ToList();
        Assert.True(response.IsSuccess);
        Assert.Matches("^[0-9a-f]{32}-[0-9]+$", ids[0]);
        Assert.Equal([ids[0], ids[0] + ";retry", ids[0] + ";retry"], ids);
    }

    [Theory]
    [InlineData("NotReady", 2)]
    [InlineData("Timeout", 1)]
    public async Task Stale_write_should_get_a_new_id_only_if_no_attempt_can_have_taken_effect(string firstError, int expectedIds)
    {
        await using var server = await FakeServer.OpenAsync();
        server.FailFirst(FakeServer.Answer(503, firstError), context =>
        {
            context.Response.StatusCode = 503;
            return context.Response.WriteAsync("""{"error":"StaleWrite","message":"The write ID is stale.","stamp":"1"}""");
        });

        var response = await SendAsync(PutOfK(), TimeProvider.System, server.Address);

        Assert.True(response.IsSuccess);
        Assert.Equal(expectedIds, server.Seen.Select(seen => seen.WriteIdWithoutRetry).Distinct().Count());
    }

    [Fact]
    public void Client_should_give_each_write_its_own_id_with_the_same_sender()
    {
        var (first, second) = (KvRequest.Delete([1], null, null).WriteId!.Value, KvRequest.Delete([1], null, null).WriteId!.Value);

        Assert.Equal(first.Source, second.Source);
        Assert.NotEqual(first.Number, second.Number);
    }

    [Theory]
    [InlineData(503)]
    [InlineData(500)]
    [InlineData(502)]
    [InlineData(429)]
    public async Task Client_should_fail_over_on_retryable_errors(int status)
    {
        await using var first = await FakeServer.OpenAsync();
        await using var second = await FakeServer.OpenAsync();
        first.FailFirst(FakeServer.Answer(status, "Overloaded", retryAfterSeconds: 1));

        var response = await SendAsync(PutOfK(), TimeProvider.System, first.Address, second.Address);

        Assert.Equal(second.Address, response.Server);
        Assert.False(response.IsRetried);
    }

    [Theory]
    [InlineData(400)]
    [InlineData(404)]
    [InlineData(409)]
    [InlineData(412)]
    [InlineData(413)]
    public async Task Client_should_not_retry_a_final_error(int status)
    {
        await using var server = await FakeServer.OpenAsync();
        server.FailFirst(FakeServer.Answer(status, "Refused"));

        var response = await SendAsync(PutOfK(), TimeProvider.System, server.Address);

        Assert.Equal((HttpStatusCode)status, response.Status);
        Assert.Equal(("Refused", "Refused from the server."), response.Error);
    }

    [Fact]
    public async Task Client_should_skip_servers_that_refuse_connections()
    {
        await using var server = await FakeServer.OpenAsync();

        var response = await SendAsync(
            PutOfK(), TimeProvider.System, await FakeServer.ClosedAsync(), await FakeServer.ClosedAsync(), server.Address);

        Assert.Equal((server.Address, false), (response.Server, response.IsRetried));
    }

    [Fact]
    public async Task Client_should_fail_over_when_a_server_times_out()
    {
        var time = new FakeTimeProvider();
        await using var silent = await FakeServer.OpenAsync();
        await using var other = await FakeServer.OpenAsync();
        silent.Script = async (_, context) =>
        {
            time.Advance(TimeSpan.FromSeconds(7));
            await WhenGone(context);
            return true;
        };

        var response = await SendAsync(PutOfK(), time, silent.Address, other.Address);

        Assert.Equal(other.Address, response.Server);
        Assert.Equal("5000", silent.Seen.Single().Parameter("timeout"));
    }

    [Fact]
    public async Task Client_should_report_the_last_error_on_timeout()
    {
        var time = new FakeTimeProvider();
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            time.Advance(TimeSpan.FromSeconds(server.Seen.Count < 3 ? 4 : 2));
            await FakeServer.Answer(503, "NotEnoughReplicas")(context);
            return true;
        };

        var fault = await Assert.ThrowsAsync<CliException>(() => SendAsync(PutOfK(), time, server.Address));

        Assert.Equal((ExitCode.Unavailable, "NotEnoughReplicas"), (fault.ExitCode, fault.Error));
        Assert.Equal(3, server.Seen.Count);
        Assert.Equal(["5000", "5000", "2000"], server.Seen.Select(seen => seen.Parameter("timeout")));
    }

    [Theory]
    [InlineData("NotEnoughReplicas", 1)]
    [InlineData("Timeout", 2)]
    public async Task Write_should_be_retried_just_before_its_timeout_only_if_its_outcome_is_already_unknown(string first, int attempts)
    {
        var time = new FakeTimeProvider();
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            time.Advance(TimeSpan.FromMilliseconds(990));
            await FakeServer.Answer(503, server.Seen.Count == 1 ? first : "Timeout")(context);
            return true;
        };
        using var client = new KvClient(new ServerSet([server.Address], time), NoPauses, time);

        var error = await Assert.ThrowsAsync<CliException>(() => client.SendAsync(PutOfK(), TimeSpan.FromSeconds(1), CancellationToken.None));

        Assert.Equal((first, attempts), (error.Error, server.Seen.Count));
    }

    [Theory]
    [InlineData("Timeout", 412, "PreconditionFailed", 5, "Timeout")]
    [InlineData("Timeout", 403, "Forbidden", 5, "Timeout")]
    [InlineData("Timeout", 503, "NotEnoughReplicas", 5, "Timeout")]
    [InlineData("Timeout", 409, "UnfitValue", 1, "UnfitValue")]
    [InlineData("NotReady", 412, "PreconditionFailed", 4, "PreconditionFailed")]
    public async Task Write_should_be_reported_as_rejected_only_if_no_attempt_can_take_effect(
        string first, int status, string second, int exitCode, string expected)
    {
        var time = new FakeTimeProvider();
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            time.Advance(TimeSpan.FromSeconds(5));
            await (server.Seen.Count == 1 ? FakeServer.Answer(503, first) : FakeServer.Answer(status, second))(context);
            return true;
        };

        var error = await Assert.ThrowsAsync<CliException>(
            async () => throw (await SendAsync(PutOfK(), time, server.Address)).ToException());

        Assert.Equal((exitCode, expected), ((int)error.ExitCode, error.Error));
    }

    [Fact]
    public async Task Delete_should_be_resent_as_a_retry_if_its_server_exits_without_responding()
    {
        await using var other = await FakeServer.OpenAsync();
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var address = new Uri($"http://{listener.LocalEndpoint}");
        var sending = SendAsync(KvRequest.Delete([1], null, null), new FakeTimeProvider(), address, other.Address);
        using (var survey = await listener.AcceptSocketAsync())
        {
            await survey.ReceiveAsync(new byte[4096]);
            await survey.SendAsync("HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"u8.ToArray());
        }

        using var connection = await listener.AcceptSocketAsync();
        await connection.ReceiveAsync(new byte[4096]);
        listener.Stop();
        connection.Shutdown(SocketShutdown.Send);

        Assert.True((await sending).IsRetried);
    }

    [Fact]
    public async Task Client_should_name_every_server_when_none_responds()
    {
        var time = new FakeTimeProvider();
        await using var drops = await FakeServer.OpenAsync();
        var closed = await FakeServer.ClosedAsync();
        drops.Script = async (_, context) =>
        {
            time.Advance(TimeSpan.FromSeconds(6));
            await FakeServer.Drop(context);
            return true;
        };

        var fault = await Assert.ThrowsAsync<CliException>(() => SendAsync(KvRequest.Get("k"u8, null, null), time, closed, drops.Address));

        Assert.Equal(ExitCode.Unavailable, fault.ExitCode);
        Assert.Contains($"{closed.Authority} (connection refused)", fault.Message, StringComparison.Ordinal);
        Assert.Contains(drops.Address.Authority, fault.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Lost_response_should_say_whether_an_admin_change_may_have_been_applied(bool isChange)
    {
        var time = new FakeTimeProvider();
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            time.Advance(TimeSpan.FromMinutes(1));
            await FakeServer.Drop(context);
            return true;
        };

        var fault = await Assert.ThrowsAsync<CliException>(() => SendAsync(KvRequest.Compaction(starts: isChange), time, server.Address));

        Assert.Equal(isChange, fault.NextStep!.Contains("The change may have been applied", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false, "")]
    [InlineData(true, "The write may have been applied. ")]
    public async Task Timeout_should_say_whether_a_write_may_have_been_applied(bool isWrite, string outcome)
    {
        var time = new FakeTimeProvider();
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            time.Advance(TimeSpan.FromSeconds(11));
            await new TaskCompletionSource().Task.WaitAsync(context.RequestAborted);
            return true;
        };

        var failure = await Assert.ThrowsAsync<CliException>(
            () => SendAsync(isWrite ? PutOfK() : KvRequest.Get("k"u8, null, null), time, server.Address));

        Assert.Equal($"No server responded: {server.Address.Authority} (timed out).", failure.Message);
        Assert.StartsWith($"{outcome}Check the node", failure.NextStep, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Client_should_notify_the_user_after_a_second_without_a_response()
    {
        var time = new FakeTimeProvider();
        var told = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, _) =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            await told.Task;
            return false;
        };
        using var client = new KvClient(new ServerSet([server.Address], time), NoPauses, time, notice: told.SetResult);

        var response = await client.SendAsync(PutOfK(), TimeSpan.FromSeconds(10), CancellationToken.None);

        Assert.True(response.IsSuccess);
        Assert.Equal($"Still waiting for {server.Address.Authority} (no response yet); the timeout is in 9 s.", await told.Task);
    }

    [Fact]
    public async Task Notice_should_explain_the_last_error()
    {
        var (time, server) = (new FakeTimeProvider(), new Uri("http://127.0.0.1:8081"));
        var told = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var tried = new TriedServers(told.SetResult, TimeSpan.FromSeconds(10), time);
        tried.Failed(server, "RestoreUnavailable", "n2 is down.");
        time.Advance(TimeSpan.FromSeconds(1));

        await tried.AwaitAsync(told.Task);

        Assert.Equal("Still waiting for 127.0.0.1:8081 (RestoreUnavailable); the timeout is in 9 s. n2 is down.", await told.Task);
    }

    [Fact]
    public async Task Client_should_not_announce_the_timeout_of_an_optional_request()
    {
        var time = new FakeTimeProvider();
        string? notice = null;
        await using var server = await FakeServer.OpenAsync();
        server.Script = (_, _) =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            return Task.FromResult(false);
        };
        using var client = new KvClient(new ServerSet([server.Address], time), NoPauses, time, notice: text => notice = text);

        var response = await client.SendAsync(PutOfK() with { IsOptional = true }, TimeSpan.FromSeconds(10), CancellationToken.None);

        Assert.True(response.IsSuccess);
        Assert.Null(notice);
    }

    [Fact]
    public async Task Client_should_not_send_a_timeout_to_routes_without_that_parameter()
    {
        await using var server = await FakeServer.OpenAsync();
        server.FailFirst(FakeServer.Answer(200, "None"));

        await SendAsync(KvRequest.Page(10, "a b"), TimeProvider.System, server.Address);

        Assert.Equal("?limit=10&cursor=a%20b", server.Seen.Single().Query);
    }

    private static KvRequest PutOfK() => KvRequest.Put("k"u8, "v"u8.ToArray(), contentType: null);

    private static async Task<KvResponse> SendAsync(KvRequest request, TimeProvider time, params Uri[] servers)
    {
        using var client = new KvClient(new ServerSet(servers, time), NoPauses, time);
        return await client.SendAsync(request, TimeSpan.FromSeconds(10), CancellationToken.None);
    }

    private static Task WhenGone(HttpContext context)
    {
        var gone = new TaskCompletionSource();
        context.RequestAborted.Register(gone.SetResult);
        return gone.Task;
    }
}
