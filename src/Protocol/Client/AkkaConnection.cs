using Akka.Actor;

namespace AkkaKv.Protocol;

/// <summary>Carries a lane's frames as Akka messages, for nodes whose lane port cannot be used.</summary>
/// <param name="greeter">The actor that receives the node's messages.</param>
/// <param name="node">The node's actor for this lane.</param>
/// <param name="session">The lane's session.</param>
internal sealed class AkkaConnection(IActorRef greeter, IActorRef node, ulong session) : LaneConnection
{
    private Action<IProtocolMessage>? _received;
    private Action<string>? _ended;

    /// <summary>The lane's session.</summary>
    public ulong Session { get; } = session;

    /// <summary>The address of the node's actor system.</summary>
    public Address Address => node.Path.Address;

    /// <inheritdoc/>
    public override void Listen(Action<IProtocolMessage> received, Action<string> ended)
    {
        (_received, _ended) = (received, ended);
        greeter.Tell(new ConnectionChange(this, IsOpen: true));
    }

    /// <inheritdoc/>
    public override bool Send(IProtocolMessage message)
    {
        node.Tell(message is LaneFrame frame ? frame.ToOwned() : message, greeter);
        return true;
    }

    /// <inheritdoc/>
    public override void Dispose() => greeter.Tell(new ConnectionChange(this, IsOpen: false));

    /// <summary>Delivers a message from the node.</summary>
    public void OnMessage(IProtocolMessage message) => _received!(message);

    /// <summary>Tells the listener that the connection has ended.</summary>
    public void End(string reason) => _ended!(reason);
}
