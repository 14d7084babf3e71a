using Akka.Actor;
using Akka.Remote;

namespace AkkaKv.Protocol;

/// <summary>A handshake request to send to a node.</summary>
/// <param name="Path">The path of the node's actor that accepts clients.</param>
/// <param name="Hello">The handshake message.</param>
internal sealed record Greeting(string Path, LaneHello Hello) : INoSerializationVerificationNeeded
{
    /// <summary>Completes with the welcome and the node's actor for the lane.</summary>
    public TaskCompletionSource<(LaneWelcome Welcome, IActorRef Node)> Welcomed { get; } =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
}

/// <summary>The client has stopped waiting for the handshake response.</summary>
internal sealed record GivenUp(Greeting Greeting) : INoSerializationVerificationNeeded;

/// <summary>A connection was opened or closed.</summary>
internal sealed record ConnectionChange(AkkaConnection Connection, bool IsOpen) : INoSerializationVerificationNeeded;

/// <summary>Sends a client's handshakes and delivers the frames that nodes send as Akka messages.</summary>
/// <remarks>Holds at most one pending handshake and one connection per known node.</remarks>
internal sealed class GreeterActor : ReceiveActor
{
    private readonly Dictionary<ulong, Greeting> _greetings = [];
    private readonly Dictionary<ulong, AkkaConnection> _connections = [];

    public GreeterActor()
    {
        Receive<Greeting>(greeting =>
        {
            _greetings[greeting.Hello.Session] = greeting;
            Context.ActorSelection(greeting.Path).Tell(greeting.Hello, Self);
        });
        Receive<GivenUp>(given =>
        {
            _greetings.Remove(given.Greeting.Hello.Session);
            given.Greeting.Welcomed.TrySetCanceled();
        });
        Receive<LaneWelcome>(welcome =>
        {
            if (_greetings.Remove(welcome.Session, out var greeting)) greeting.Welcomed.TrySetResult((welcome, Sender));
        });
        Receive<LaneRefused>(refused =>
        {
            if (_greetings.Remove(refused.Session, out var greeting)) greeting.Welcomed.TrySetException(new IOException(refused.Reason));
            else Take(refused.Session, refused);
        });
        Receive<LaneFrame>(frame => Take(frame.Session, frame));
        Receive<LaneAck>(ack => Take(ack.Session, ack));
        Receive<ConnectionChange>(change =>
        {
            if (change.IsOpen) _connections[change.Connection.Session] = change.Connection;
            else End(change.Connection, "the connection was closed");
        });
        Receive<DisassociatedEvent>(lost =>
        {
            foreach (var connection in _connections.Values.Where(one => one.Address == lost.RemoteAddress).ToList())
                End(connection, "the node disconnected");
        });
    }

    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(DisassociatedEvent));

    protected override void PostStop()
    {
        foreach (var greeting in _greetings.Values) greeting.Welcomed.TrySetCanceled();
    }

    private void Take(ulong session, IProtocolMessage message)
    {
        if (_connections.TryGetValue(session, out var connection)) connection.OnMessage(message);
    }

    private void End(AkkaConnection connection, string reason)
    {
        if (_connections.Remove(connection.Session)) connection.End(reason);
    }
}
