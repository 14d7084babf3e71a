using System.Net;
using AkkaKv.Protocol;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace AkkaKv.Node;

/// <summary>The addresses and the limits of the web server (Kestrel) of a node.</summary>
internal static class HttpServer
{
    /// <summary>A value may come in the query, where one byte can take three characters.</summary>
    private const int RequestLineBytes = 128 * 1024;

    private const int HeaderBytes = 32 * 1024;

    public static void Configure(KestrelServerOptions kestrel, NodeSettings settings, IReadOnlyList<IPAddress> addresses)
    {
        kestrel.AddServerHeader = false;
        // RequestBody limits the size itself, and tells the client the reason.
        kestrel.Limits.MaxRequestBodySize = null;
        kestrel.Limits.MaxRequestLineSize = RequestLineBytes;
        // In HTTP/2 the target is a header too, and counts with the others.
        kestrel.Limits.Http2.MaxRequestHeaderFieldSize = RequestLineBytes;
        kestrel.Limits.MaxRequestHeadersTotalSize = RequestLineBytes + HeaderBytes;
        // Bounds what the server buffers of a body that the node does not read, because it has enough other large ones.
        kestrel.Limits.MaxRequestBufferSize = 256 * 1024;
        Listen(kestrel, settings, addresses, settings.HttpPort);
    }

    /// <summary>Listens on a port, with the certificate of the settings if they have one.</summary>
    /// <param name="kestrel">The server.</param>
    /// <param name="settings">The node's settings.</param>
    /// <param name="addresses">The addresses to listen on; none for all.</param>
    /// <param name="port">The port.</param>
    public static void Listen(KestrelServerOptions kestrel, NodeSettings settings, IReadOnlyList<IPAddress> addresses, int port)
    {
        if (addresses.Count == 0) kestrel.ListenAnyIP(port, Prepare);
        foreach (var address in addresses) kestrel.Listen(address, port, Prepare);

        void Prepare(ListenOptions listener)
        {
            if (settings.Security.Http is { } certificate)
            {
                listener.UseHttps(
                    https => (https.ServerCertificate, https.ServerCertificateChain) = (certificate, PeerTls.IntermediatesOf(certificate)));
            }

            listener.Use(Http10Reader.Install);
        }
    }
}
