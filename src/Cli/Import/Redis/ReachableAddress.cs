using System.Net;
using System.Net.Sockets;
using AkkaKv.Protocol;
using StackExchange.Redis.Configuration;

namespace AkkaKv.Cli;

/// <summary>Gives the Redis client an address of the server that accepts connections. The client would wait for the first one.</summary>
internal sealed class ReachableAddress(TimeSpan limit) : Tunnel
{
    public override async ValueTask<EndPoint?> GetSocketConnectEndpointAsync(EndPoint endpoint, CancellationToken cancellationToken)
    {
        if (endpoint is not DnsEndPoint server) return endpoint;
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(limit);
        try
        {
            using var socket = await SocketConnector.ConnectAsync(server.Host, server.Port, timeout.Token);
            return socket.RemoteEndPoint;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            // The client's own attempt reports the error.
            return endpoint;
        }
    }
}
