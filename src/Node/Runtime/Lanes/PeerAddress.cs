using Akka.Actor;

namespace AkkaKv.Node;

/// <summary>
/// Selects the address for a peer's lane: the address in the ring, or a newer one that the peer has sent from
/// (<see cref="MemberAddresses"/>).
/// </summary>
internal sealed class PeerAddress
{
    private readonly ExtendedActorSystem _system;
    private readonly NodeContext _node;
    private readonly MemberAddresses _addresses;
    private readonly LanePeer _peer;

    public PeerAddress(ActorSystem system, NodeContext node, MemberAddresses addresses, LanePeer peer)
    {
        (_system, _node, _addresses, _peer) = ((ExtendedActorSystem)system, node, addresses, peer);
        Current = addresses.Of(peer.Member);
        Lane = Resolve(Current);
    }

    public NodeAddress Current { get; private set; }

    /// <summary>The peer's lane actor for this node.</summary>
    public IActorRef Lane { get; private set; }

    /// <summary>The Akka address of <see cref="Lane"/>.</summary>
    public Address Remote => Lane.Path.Address;

    public bool IsAt(Address address) => address.Host == Remote.Host && address.Port == Remote.Port;

    /// <summary>Switches to the peer's new address if the peer has restarted elsewhere.</summary>
    public void Refresh()
    {
        var address = _addresses.Of(_peer.Member);
        if (address == Current) return;
        Current = address;
        Lane = Resolve(address);
    }

    /// <summary>Uses the sender of an accepted handshake message as the peer's lane, and publishes its address.</summary>
    public void UseSender(IActorRef sender)
    {
        Lane = sender;
        if (sender.Path.Address is not { Host: { } host, Port: { } port }) return;
        Current = new NodeAddress(host, port);
        _addresses.Note(_peer.ReplicaId, Current);
    }

    private IActorRef Resolve(NodeAddress at) => _system.Provider.ResolveActorRef(
        $"{_node.Settings.AkkaScheme}://{_system.Name}@{at.Host}:{at.Port}/user/akkakv/{LanePeer.LaneNameOf(_node.Self)}");
}
