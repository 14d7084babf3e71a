using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text.RegularExpressions;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Deployment.Tests;

/// <summary>The ports of a node.</summary>
internal enum Listener
{
    Remote,
    Lanes,
    Http,
    Redis,
    Metrics,
}

/// <summary>Calls the listeners of a node on loopback, without a password, a token or a certificate.</summary>
internal sealed class AnonymousCaller(NodeSettings settings, Dictionary<Listener, int> ports, TlsSecret tls, bool usesHttps) : IDisposable
{
    /// <summary>The paths of the HTTP API that need no login. They show no keys.</summary>
    private const string PublicPaths = @"^/(|health/(live|ready)|lanes|whoami|openapi\.json|console(/.*)?)$";

    private readonly HttpClient _http =
        new(new SocketsHttpHandler { UseProxy = false, SslOptions = { CertificateChainPolicy = tls.Trust() } })
        {
            DefaultRequestHeaders = { Host = "localhost" },
        };

    private readonly CancellationTokenSource _limit = new(Eventually.Limit * 2);

    public async Task<bool> IsReadyAsync() => await SendAsync(Listener.Http, "GET /health/ready") == HttpStatusCode.OK;

    /// <summary>True if the listener serves a key, and false if it denies access. Any other outcome fails the test.</summary>
    public Task<bool> IsServedAsync(Listener listener) => listener switch
    {
        Listener.Remote => CallAkkaAsync(),
        Listener.Lanes => CallLaneAsync(),
        Listener.Http => CallHttpAsync(),
        Listener.Redis => CallRedisAsync(),
        Listener.Metrics => CallMetricsAsync(),
        _ => throw new ArgumentOutOfRangeException(nameof(listener)),
    };

    public void Dispose()
    {
        _http.Dispose();
        _limit.Dispose();
    }

    private async Task<bool> CallAkkaAsync()
    {
        if (settings.Security.Remote is not null)
        {
            // An admitted caller would wait here, because Akka does not speak first.
            return await ExchangeAsync(
                Listener.Remote, usesTls: true, async stream => await stream.ReadAsync(new byte[1], _limit.Token) > 0);
        }

        var options = new AkkaKvClientOptions { Timeout = Eventually.Limit };
        await using var client = AkkaKvClient.Connect([$"{ProbedNode.PublicHost}:{ports[Listener.Remote]}"], options);
        await client.PutAsync("akka", "value");
        return true;
    }

    private Task<bool> CallLaneAsync() => ExchangeAsync(Listener.Lanes, settings.Security.Remote is not null, async stream =>
    {
        const ulong Session = 1;
        await stream.WriteAsync("AKL1"u8.ToArray(), _limit.Token);
        await WriteMessageAsync(stream, new LaneHello(Guid.Empty, default, "client", Session, 0, 0));
        await stream.ReadExactlyAsync(new byte[4], _limit.Token);
        while (true)
        {
            switch (await ReadMessageAsync(stream))
            {
                case LaneRefused:
                    return false;
                case LaneWelcome:
                    var request = new LaneItem(1, MessageKind.Get, TimeSpan.Zero, ProtocolCodec.Encode(new Get("missing")));
                    await WriteMessageAsync(stream, new LaneFrame(Session, 1, [request], 0, default));
                    break;
                case LaneFrame { Items: [var item] }:
                    var response = ProtocolCodec.Decode(item.Kind, item.Body);
                    Assert.True(response is NotFound or Unauthorized, $"The lane responded with {response}.");
                    return response is NotFound;
            }
        }
    });

    /// <summary>Also asserts that <c>/cluster</c> is closed, which it must be even if the keys are open.</summary>
    private async Task<bool> CallHttpAsync()
    {
        var isServed = await SendAsync(Listener.Http, "PUT /kv/http?value=value") == HttpStatusCode.NoContent;
        var closed = Routes.Of(settings).Where(route => !Regex.IsMatch(route.Split(' ')[1], PublicPaths))
            .Where(route => !isServed || route.Contains(" /cluster", StringComparison.Ordinal)).ToList();
        Assert.Contains("GET /cluster/status", closed);
        foreach (var route in closed)
        {
            var status = await SendAsync(Listener.Http, route);
            Assert.True(status is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden, $"{route} got {status}.");
        }

        return isServed;
    }

    private Task<bool> CallRedisAsync() => ExchangeAsync(Listener.Redis, usesHttps, async stream =>
    {
        using var replies = new StreamReader(stream, leaveOpen: true);
        string? reply = null;
        await Eventually.HoldsAsync(async () =>
        {
            await stream.WriteAsync("*2\r\n$6\r\nEXISTS\r\n$7\r\nmissing\r\n"u8.ToArray(), _limit.Token);
            reply = (await replies.ReadLineAsync(_limit.Token))?.Split(' ')[0];
            return reply is ":0" or "-NOAUTH";
        }, () => $"the Redis listener gives a final reply instead of {reply}");
        return reply == ":0";
    });

    private async Task<bool> CallMetricsAsync()
    {
        Assert.Equal(HttpStatusCode.OK, await SendAsync(Listener.Metrics, "GET /metrics"));
        foreach (var route in Routes.Of(settings))
        {
            if (await SendAsync(Listener.Metrics, route) != HttpStatusCode.NotFound) return true;
        }

        return false;
    }

    /// <param name="listener">The port.</param>
    /// <param name="route">A method and a path, which may have parameters.</param>
    private async Task<HttpStatusCode> SendAsync(Listener listener, string route)
    {
        var parts = Regex.Replace(route, "{.*?}", "name").Split(' ');
        var scheme = usesHttps ? "https" : "http";
        using var request = new HttpRequestMessage(new HttpMethod(parts[0]), $"{scheme}://127.0.0.1:{ports[listener]}{parts[1]}");
        using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        return response.StatusCode;
    }

    /// <summary>Returns false if the node presents its certificate and then ends the connection, because the caller has none.</summary>
    private async Task<bool> ExchangeAsync(Listener listener, bool usesTls, Func<Stream, Task<bool>> exchange)
    {
        using var connection = new TcpClient(AddressFamily.InterNetwork);
        await connection.ConnectAsync(IPAddress.Loopback, ports[listener], _limit.Token);
        if (!usesTls) return await exchange(connection.GetStream());

        var isNode = false;
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = "localhost",
            AllowTlsResume = false,
            CertificateChainPolicy = tls.Trust(),
            RemoteCertificateValidationCallback = (_, _, _, errors) =>
            {
                isNode = errors == SslPolicyErrors.None;
                return isNode;
            },
        };
        await using var stream = new SslStream(connection.GetStream());
        try
        {
            await stream.AuthenticateAsClientAsync(options, _limit.Token);
            return await exchange(stream);
        }
        catch (Exception error) when (isNode && error is (IOException or AuthenticationException))
        {
            return false;
        }
    }

    /// <summary>A lane message is its 32-bit length, its 16-bit kind and its body.</summary>
    private async Task WriteMessageAsync(Stream stream, IProtocolMessage message)
    {
        byte[] content = [.. BitConverter.GetBytes((ushort)ProtocolCodec.KindOf(message)), .. ProtocolCodec.Encode(message)];
        byte[] bytes = [.. BitConverter.GetBytes(content.Length), .. content];
        await stream.WriteAsync(bytes, _limit.Token);
    }

    private async Task<IProtocolMessage> ReadMessageAsync(Stream stream)
    {
        var length = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(length, _limit.Token);
        var content = new byte[BitConverter.ToInt32(length)];
        await stream.ReadExactlyAsync(content, _limit.Token);
        return ProtocolCodec.Decode((MessageKind)BitConverter.ToUInt16(content), content.AsMemory(sizeof(ushort)));
    }
}
