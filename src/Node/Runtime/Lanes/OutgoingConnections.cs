using System.Collections.Concurrent;
using System.Net;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;

namespace AkkaKv.Node;

/// <summary>Tracks Akka.Remote's outgoing connections, so that this node can close one that is open but dead.</summary>
/// <remarks>
/// <para>If two nodes connect to each other simultaneously and packets are lost, Akka may stop reading a connection that the other node
/// still writes to. The connection stays open, and this node receives nothing more from that node. Closing it makes both nodes reconnect.
/// Unlike a quarantine, this loses no message whose delivery Akka guarantees.</para>
/// <para>A connection can be closed only from below Akka's protocol layer, which is why this class needs the transport
/// <see cref="Adapter"/>.</para>
/// </remarks>
internal sealed class OutgoingConnections(ExtendedActorSystem system) : IExtension
{
    /// <summary>
    /// Far above any cluster size. At this limit all connections are forgotten, and cannot be closed here until Akka reconnects.
    /// </summary>
    private const int Limit = 4096;

    /// <summary>How long a new connection is given to complete its handshake and carry heartbeats.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<(string? Host, int? Port), Connection> _latest = new();
    private readonly Lock _adding = new();

    /// <summary>The clock that measures the age of connections.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>The connections of an actor system.</summary>
    public static OutgoingConnections Of(ActorSystem system) => system.WithExtension<OutgoingConnections, Provider>();

    /// <summary>Closes the latest connection to a node. Akka connects again when it has something to send.</summary>
    /// <returns>False if there was no connection.</returns>
    public bool Close(string? host, int? port)
    {
        if (!_latest.TryRemove((host, port), out var connection)) return false;
        connection.Handle.Disassociate("the other node is not responding", Log);
        return true;
    }

    /// <summary>Closes the latest connection to a silent node, unless it was just opened.</summary>
    /// <remarks>
    /// A new connection means that the node has just returned. Closing it during the handshake can itself break the association: the
    /// peer stops reading its own connection in favor of this one, while this node falls back to writing on the peer's.
    /// </remarks>
    /// <returns>False if no connection was closed.</returns>
    public bool CloseUnlessNew(string? host, int? port) =>
        _latest.TryGetValue((host, port), out var connection)
        && Time.GetElapsedTime(connection.OpenedAt) >= GracePeriod
        && Close(host, port);

    private ILoggingAdapter Log => Logging.GetLogger(system, typeof(OutgoingConnections));

    /// <summary>The node; null if the actor system does not belong to one.</summary>
    private NodeParts? Node
    {
        get
        {
            var setup = system.Settings.Setup.Get<NodeSetup>();
            return setup.HasValue ? setup.Value.Node : null;
        }
    }

    private bool IsCut(Address remote) => Node?.Peers.CutLinks.IsCut(new NodeAddress(remote.Host ?? "", remote.Port ?? 0)) == true;

    /// <summary>Records a new connection, and closes the one that it replaces.</summary>
    /// <remarks>
    /// Akka uses one outgoing connection per address. If it learns that the peer has restarted while it is connecting, it abandons that
    /// connection without closing it. Transport heartbeats keep it open, and the peer may send all of its messages there, unread.
    /// </remarks>
    private void Add(Address remote, AssociationHandle handle)
    {
        Connection? previous;
        lock (_adding)
        {
            if (_latest.Count >= Limit) _latest.Clear();
            _latest.TryGetValue((remote.Host, remote.Port), out previous);
            _latest[(remote.Host, remote.Port)] = new Connection(remote, handle, Time.GetTimestamp());
        }

        // An address with another actor system name has its own connection, even on the same port.
        if (previous is not null && previous.Remote.Equals(remote)) previous.Handle.Disassociate("a new connection replaced it", Log);
    }

    private sealed record Connection(Address Remote, AssociationHandle Handle, long OpenedAt);

    private sealed class Provider : ExtensionIdProvider<OutgoingConnections>
    {
        public override OutgoingConnections CreateExtension(ExtendedActorSystem system) => new(system);
    }

    /// <summary>Closes new incoming connections while the remaining file descriptors are reserved for the stores.</summary>
    private sealed class IncomingGuard(IAssociationEventListener inner, Descriptors descriptors, ILoggingAdapter log)
        : IAssociationEventListener
    {
        public void Notify(IAssociationEvent ev)
        {
            if (ev is InboundAssociation inbound && !descriptors.AllowPeer)
                inbound.Association.Disassociate("the process has reached its open file limit (ulimit -n)", log);
            else
                inner.Notify(ev);
        }
    }

    /// <summary>
    /// Wraps Akka's transport to track outgoing connections, and to reject incoming ones when the process runs out of file descriptors.
    /// Unlike most adapters, it leaves the address scheme unchanged.
    /// </summary>
    internal sealed class Adapter(Transport transport, OutgoingConnections connections) : Transport
    {
        public override string SchemeIdentifier => transport.SchemeIdentifier;

        public override long MaximumPayloadBytes => transport.MaximumPayloadBytes;

        public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
        {
            var (address, listens) = await transport.Listen().ConfigureAwait(false);
            if (connections.Node?.Traffic.Descriptors is not { } descriptors) return (address, listens);
            var listener = new TaskCompletionSource<IAssociationEventListener>(TaskCreationOptions.RunContinuationsAsynchronously);
            _ = GuardAsync();
            return (address, listener);

            async Task GuardAsync() =>
                listens.TrySetResult(new IncomingGuard(await listener.Task.ConfigureAwait(false), descriptors, connections.Log));
        }

        public override bool IsResponsibleFor(Address remote) => transport.IsResponsibleFor(remote);

        public override async Task<AssociationHandle> Associate(Address remoteAddress)
        {
            var connection = await DualStackConnector.AssociateAsync(transport, remoteAddress, Dns.GetHostAddressesAsync)
                .ConfigureAwait(false);
            connections.Add(remoteAddress, connection);
            // Check after connecting, to catch a connection that was being opened when the link was cut.
            if (!connections.IsCut(remoteAddress)) return connection;
            connections.Close(remoteAddress.Host, remoteAddress.Port);
            throw new InvalidAssociationException("the link is cut by fault injection");
        }

        public override Task<bool> Shutdown() => transport.Shutdown();

        public override Task<bool> ManagementCommand(object message) => transport.ManagementCommand(message);
    }
}

/// <summary>Creates the adapter. The setting <c>akka.remote.adapters</c> names this type.</summary>
internal sealed class OutgoingConnectionsAdapter : ITransportAdapterProvider
{
    /// <inheritdoc/>
    public Transport Create(Transport wrappedTransport, ExtendedActorSystem system) =>
        new OutgoingConnections.Adapter(wrappedTransport, OutgoingConnections.Of(system));
}
