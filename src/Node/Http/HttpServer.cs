using System.Net;
using AkkaKv.Protocol;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace AkkaKv.Node;

/// <summary>Configures the listeners and limits of the node's web server (Kestrel).</summary>
internal static class HttpServer
{
    /// <summary>A value can be passed in the query, where percent-encoding takes up to three characters per byte.</summary>
    private const int RequestLineBytes = 128 * 1024;

    private const int HeaderBytes = 32 * 1024;

    public static void Configure(KestrelServerOptions kestrel, NodeSettings settings, IReadOnlyList<IPAddress> addresses)
    {
        kestrel.AddServerHeader = false;
        // RequestBody enforces the size limit and returns a descriptive error.
        kestrel.Limits.MaxRequestBodySize = null;
        kestrel.Limits.MaxRequestLineSize = RequestLineBytes;
        // In HTTP/2 the request target is a header, so it counts against the header limits.
        kestrel.Limits.Http2.MaxRequestHeaderFieldSize = RequestLineBytes;
        kestrel.Limits.MaxRequestHeadersTotalSize = RequestLineBytes + HeaderBytes;
        // Limits how much of a body the server buffers when admission control rejects the request without reading it.
        kestrel.Limits.MaxRequestBufferSize = 256 * 1024;
        Listen(kestrel, settings, addresses, settings.HttpPort);
    }

    /// <summary>Listens on a port, using HTTPS if a certificate is configured.</summary>
    /// <param name="kestrel">The server.</param>
    /// <param name="settings">The node's settings.</param>
    /// <param name="addresses">The addresses to listen on. An empty list selects all addresses.</param>
    /// <param name="port">The port.</param>
    public static void Listen(KestrelServerOptions kestrel, NodeSettings settings, IReadOnlyList<IPAddress> addresses, int port)
    {
        if (addresses.Count == 0) kestrel.ListenAnyIP(port, Prepare);
        foreach (var address in addresses) kestrel.Listen(address, port, Prepare);

        void Prepare(ListenOptions listener)
        {
            if (settings.Security.Https is { } certificate)
                listener.UseHttps(https => Present(https, certificate, settings.Security.Clients));
            listener.Use(Http10Reader.Install);
        }
    }

    private static void Present(HttpsConnectionAdapterOptions https, ServerCertificate certificate, ClientAuthorities? clients)
    {
        https.ServerCertificate = certificate.Current;
        https.ServerCertificateChain = PeerTls.IntermediatesOf(https.ServerCertificate);
        https.OnAuthenticate = (connection, handshake) =>
        {
            if (certificate.Renewed is { } renewed) (handshake.ServerCertificate, handshake.ServerCertificateContext) = (null, renewed);
            // Requests inherit the features of their connection.
            clients?.Request(handshake, connection.Features.Set);
        };
    }
}
