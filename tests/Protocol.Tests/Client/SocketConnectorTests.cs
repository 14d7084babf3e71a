using System.Net;
using System.Net.Sockets;
using AkkaKv.Testing;

namespace AkkaKv.Protocol.Tests;

public sealed class SocketConnectorTests
{
    private static readonly IPEndPoint[] Localhost = SocketConnector.Order(SocketConnector.KnownAddresses("localhost")!, 8081);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Silent_addresses_should_be_skipped_and_their_late_connections_closed(bool blocks)
    {
        var addresses = Order("127.0.0.1", "127.0.0.2", "127.0.0.3");
        var silent = new TaskCompletionSource<Stream>();
        var tokens = new List<CancellationToken>();
        using var winner = new MemoryStream();
        using var late = new MemoryStream();

        Assert.Same(winner, await SocketConnector.RaceAsync(addresses, OpenAsync, blocks, CancellationToken.None));

        Assert.All(tokens, token => Assert.True(token.IsCancellationRequested));
        silent.SetResult(late);
        await Eventually.HoldsAsync(() => !late.CanRead, "the late connection is closed");
        Assert.True(winner.CanRead);

        Task<Stream> OpenAsync(IPEndPoint address, CancellationToken cancellation)
        {
            tokens.Add(cancellation);
            return address.Equals(addresses[^1]) ? Task.FromResult<Stream>(winner) : silent.Task;
        }
    }

    /// <summary>About one reset in a hundred arrives between the handshake and the handler's first use of the socket.</summary>
    [Fact]
    public async Task Http_request_should_fail_with_the_usual_exception_whenever_a_reset_arrives()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var http = new HttpClient(new SocketsHttpHandler { ConnectCallback = SocketConnector.ConnectHttpAsync, UseProxy = false });
        using var stop = new CancellationTokenSource();
        var resets = Task.Run(async () =>
        {
            while (true) (await listener.AcceptSocketAsync(stop.Token)).Close(timeout: 0);
        });

        for (var attempt = 0; attempt < 1_000; attempt++)
            await Assert.ThrowsAsync<HttpRequestException>(() => http.GetAsync(new Uri($"http://{listener.LocalEndpoint}/")));

        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => resets);
    }

    [Fact]
    public async Task Slow_address_should_connect_after_the_others_have_failed()
    {
        var slow = new TaskCompletionSource<Stream>();
        var refused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var connecting = SocketConnector.RaceAsync(Localhost, OpenAsync, blocks: false, CancellationToken.None);

        await refused.Task;
        slow.SetResult(Stream.Null);

        Assert.Same(Stream.Null, await connecting);

        Task<Stream> OpenAsync(IPEndPoint address, CancellationToken cancellation)
        {
            if (address.Equals(Localhost[0])) return slow.Task.WaitAsync(cancellation);
            refused.SetResult();
            return Task.FromException<Stream>(new SocketException((int)SocketError.ConnectionRefused));
        }
    }

    [Fact]
    public void Address_families_should_alternate() => Assert.Equal(
        ["::1", "127.0.0.1", "::2", "127.0.0.2", "::3"],
        Order("::1", "::2", "::3", "127.0.0.1", "127.0.0.1", "127.0.0.2").Select(address => address.Address.ToString()));

    [Theory]
    [InlineData("127.0.0.1:8081", true)]
    [InlineData("[::1]:8081", true)]
    [InlineData("[::1]:8081", false)]
    public async Task Localhost_should_connect_to_whichever_address_listens(string listening, bool isOtherSilent)
    {
        Assert.Same(Stream.Null, await SocketConnector.RaceAsync(Localhost, OpenAsync, blocks: false, CancellationToken.None));

        async Task<Stream> OpenAsync(IPEndPoint address, CancellationToken cancellation)
        {
            if (address.ToString() == listening) return Stream.Null;
            if (isOtherSilent) await new TaskCompletionSource().Task.WaitAsync(cancellation);
            throw new SocketException((int)SocketError.ConnectionRefused);
        }
    }

    /// <summary>With any other token, the handler reports its connect timeout as a connection error.</summary>
    [Fact]
    public async Task Cancellation_should_carry_the_callers_token()
    {
        using var timeout = new CancellationTokenSource();
        var connecting = SocketConnector.RaceAsync(Localhost, NeverOpenAsync, blocks: false, timeout.Token);

        await timeout.CancelAsync();

        var error = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => connecting);
        Assert.Equal(timeout.Token, error.CancellationToken);

        static Task<Stream> NeverOpenAsync(IPEndPoint address, CancellationToken cancellation) =>
            new TaskCompletionSource<Stream>().Task.WaitAsync(cancellation);
    }

    [Fact]
    public async Task Failure_should_be_that_of_the_default_address()
    {
        var error = await Assert.ThrowsAsync<IOException>(() => SocketConnector.RaceAsync(
            Localhost, (address, _) => Task.FromException<Stream>(new IOException(address.ToString())), blocks: false, CancellationToken.None));

        Assert.Equal("127.0.0.1:8081", error.Message);
    }

    private static IPEndPoint[] Order(params string[] addresses) => SocketConnector.Order([.. addresses.Select(IPAddress.Parse)], 8081);
}
