using Akka.Actor;

namespace AkkaKv.Node;

/// <content>The peer's address: the one in the ring, or a newer one from which the peer was heard (<see cref="MemberAddresses"/>).</content>
internal sealed partial class PeerLaneActor
{
    /// <summary>The peer's lane to this node.</summary>
    private IActorRef _remote;
    private NodeAddress _peerAddress;

    private IActorRef RemoteAt(NodeAddress at) => ((ExtendedActorSystem)Context.System).Provider.ResolveActorRef(
        $"{_node.Settings.AkkaScheme}://{Context.System.Name}@{at.Host}:{at.Port}/user/akkakv/{NameOf(_node.Self)}");

    /// <summary>Uses the peer's new address, if the peer was started again at another one.</summary>
    private void FollowPeer()
    {
        var at = _peers.Addresses.Of(_peer);
        if (_lane.Outbox.IsOpen || at == _peerAddress) return;
        _peerAddress = at;
        _remote = RemoteAt(at);
    }

    /// <summary>Takes the address of the message's sender for that of the peer.</summary>
    private void NoteSender()
    {
        _remote = Sender;
        if (Sender.Path.Address is { Host: { } host, Port: { } port }) _peers.Addresses.Note(_peer.ReplicaId, _peerAddress = new NodeAddress(host, port));
    }

    /// <summary>
    /// True if the other end is a lane to another member, which had this node's address before. The name of a lane says to whom it leads.
    /// </summary>
    private bool IsMeantForAnother(IActorRef lane) =>
        lane.Path.Name.StartsWith(NamePrefix, StringComparison.Ordinal) && lane.Path.Name != NameOf(_node.Self);
}
