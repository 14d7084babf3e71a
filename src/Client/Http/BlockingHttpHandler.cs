using System.Net.Security;
using System.Net.Sockets;
using System.Text;

namespace AkkaKv.Protocol;

/// <summary>Sends each HTTP/1.1 request over a new connection with blocking I/O, so its task is complete when it is returned.</summary>
/// <remarks>
/// Used only while synchronous callers wait and the thread pool is starved. <see cref="SocketsHttpHandler"/> needs the pool to open a
/// connection, even for a synchronous request. This handler supports neither redirects nor forward proxies.
/// </remarks>
/// <param name="tls">The application's TLS options.</param>
/// <param name="silenceLimit">The limit of each socket operation, because the timer of a cancellation token needs the pool.</param>
internal sealed class BlockingHttpHandler(SslClientAuthenticationOptions? tls, TimeSpan silenceLimit) : HttpMessageHandler
{
    private readonly int _limitMilliseconds = (int)Math.Min(silenceLimit.TotalMilliseconds, int.MaxValue);

    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
        Task.FromResult(Send(request, cancellationToken));

    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        using var socket = Connect(request.RequestUri!, cancellationToken);
        socket.SendTimeout = _limitMilliseconds;
        socket.ReceiveTimeout = _limitMilliseconds;
        using var cancellation = cancellationToken.Register(socket.Dispose);
        using var stream = new BufferedStream(OpenStream(socket, request.RequestUri!));
        stream.Write(Encoding.Latin1.GetBytes(HeadOf(request)));
        request.Content?.CopyTo(stream, context: null, cancellationToken);
        stream.Flush();
        return HttpResponseReader.Read(stream);
    }

    private Socket Connect(Uri uri, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        try
        {
            var connecting = SocketConnector.ConnectOnThreadsAsync(uri.IdnHost, uri.Port, timeout.Token);
            if (Task.WaitAny([connecting], _limitMilliseconds, CancellationToken.None) < 0) timeout.Cancel();
            return connecting.GetAwaiter().GetResult();
        }
        catch (SocketException e)
        {
            throw new HttpRequestException(HttpRequestError.ConnectionError, e.Message, e);
        }
    }

    private Stream OpenStream(Socket socket, Uri uri)
    {
        var network = new NetworkStream(socket);
        if (uri.Scheme == Uri.UriSchemeHttp) return network;
        var encrypted = new SslStream(network);
        try
        {
            var options = ClientTls.Copy(tls, host: null);
            // Like the runtime's handler, always verify the host of the URL.
            options.TargetHost = uri.IdnHost;
            encrypted.AuthenticateAsClient(options);
            return encrypted;
        }
        catch (Exception e)
        {
            // The application's certificate callbacks may throw anything.
            encrypted.Dispose();
            throw new HttpRequestException(HttpRequestError.SecureConnectionError, e.Message, e);
        }
    }

    private static string HeadOf(HttpRequestMessage request)
    {
        var uri = request.RequestUri!;
        var host = uri.HostNameType == UriHostNameType.IPv6 ? uri.Host : uri.IdnHost;
        request.Headers.ConnectionClose = true;
        List<string> lines = [$"{request.Method} {uri.PathAndQuery} HTTP/1.1"];
        lines.Add(uri.IsDefaultPort ? $"Host: {host}" : $"Host: {host}:{uri.Port}");
        lines.AddRange(request.Headers.NonValidated.Select(header => $"{header.Key}: {header.Value}"));
        if (request.Content?.Headers is { } content)
        {
            lines.Add($"Content-Type: {content.ContentType}");
            lines.Add($"Content-Length: {content.ContentLength}");
        }

        return string.Join("\r\n", lines) + "\r\n\r\n";
    }
}
