using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Protocol.Tests;

public sealed class HttpConnectorTests
{
    private static readonly DnsEndPoint Localhost = new("localhost", 8081);

    [Theory]
    [InlineData("127.0.0.1:8081", true)]
    [InlineData("[::1]:8081", true)]
    [InlineData("[::1]:8081", false)]
    public async Task Localhost_should_connect_to_whichever_address_listens(string listening, bool isOtherSilent)
    {
        Assert.Same(Stream.Null, await HttpConnector.ConnectAsync(Localhost, OpenAsync, CancellationToken.None));

        async Task<Stream> OpenAsync(EndPoint address, CancellationToken cancellation)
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
        var connecting = HttpConnector.ConnectAsync(Localhost, NeverOpenAsync, timeout.Token);

        await timeout.CancelAsync();

        var error = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => connecting);
        Assert.Equal(timeout.Token, error.CancellationToken);

        static Task<Stream> NeverOpenAsync(EndPoint address, CancellationToken cancellation) =>
            new TaskCompletionSource<Stream>().Task.WaitAsync(cancellation);
    }

    [Fact]
    public async Task Failure_should_be_that_of_the_default_address()
    {
        var error = await Assert.ThrowsAsync<IOException>(() => HttpConnector.ConnectAsync(
            Localhost, (address, _) => Task.FromException<Stream>(new IOException(address.ToString())), CancellationToken.None));

        Assert.Equal("127.0.0.1:8081", error.Message);
    }
}
