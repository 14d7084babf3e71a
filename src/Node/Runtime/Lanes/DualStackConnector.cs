using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace AkkaKv.Node;

/// <summary>Connects Akka's transport to a host name over IPv4 or IPv6. The transport itself resolves names only to IPv4.</summary>
internal static class DualStackConnector
{
    /// <summary>Tries IPv6 only after IPv4 has failed, which is immediate if the name has no IPv4 address.</summary>
    public static async Task<AssociationHandle> AssociateAsync(Transport transport, Address remote, Func<string, Task<IPAddress[]>> resolve)
    {
        try
        {
            return await transport.Associate(remote).ConfigureAwait(false);
        }
        catch (Exception) when (remote.Host is { } host && !IPAddress.TryParse(host, out _))
        {
            if (await FindIPv6AddressAsync(remote.Host, resolve).ConfigureAwait(false) is not { } address) throw;
            return new NamedHandle(await transport.Associate(remote.WithHost($"[{address}]")).ConfigureAwait(false), remote);
        }
    }

    private static async Task<IPAddress?> FindIPv6AddressAsync(string host, Func<string, Task<IPAddress[]>> resolve)
    {
        try
        {
            return Array.Find(await resolve(host).ConfigureAwait(false), address => address.AddressFamily == AddressFamily.InterNetworkV6);
        }
        catch (SocketException)
        {
            return null;
        }
    }

    /// <summary>A connection to an IP address under the peer's host name, by which Akka identifies the peer.</summary>
    private sealed class NamedHandle : AssociationHandle
    {
        private readonly AssociationHandle _connection;

        public NamedHandle(AssociationHandle connection, Address remote)
            : base(connection.LocalAddress, remote)
        {
            _connection = connection;
            ReadHandlerSource = connection.ReadHandlerSource;
        }

        public override bool Write(ByteString payload) => _connection.Write(payload);

        [Obsolete("Akka's overload with a reason calls this method.")]
        public override void Disassociate() => _connection.Disassociate();
    }
}
