using System.Globalization;
using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/clients</c>: opens lanes for clients outside the cluster. As between nodes, a lane splits large values into chunks and
/// packs small messages into shared frames.
/// </summary>
/// <remarks>
/// <code>
/// LaneHello            from a client that uses Akka   -> a new ClientLaneActor, or LaneRefused
/// ConnectionAccepted   from LaneListener              -> that session's lane, or a new one
/// </code>
/// <para>Bounds: <see cref="ClientLimit"/> concurrent clients, or fewer if the open file limit is low (<see cref="Descriptors"/>).</para>
/// </remarks>
internal sealed class ClientGateActor : ReceiveActor
{
    private const int ClientLimit = 10_000;

    private readonly Traffic _traffic;
    private readonly Func<IActorRef, LaneHello, Props> _laneOf;
    private int _lastLoop;

    /// <summary>Creates the actor.</summary>
    /// <param name="traffic">Tells whether there is capacity for another client.</param>
    /// <param name="laneOf">Creates the lane's props from a client's actor and its hello.</param>
    public ClientGateActor(Traffic traffic, Func<IActorRef, LaneHello, Props> laneOf)
    {
        (_traffic, _laneOf) = (traffic, laneOf);
        Receive<LaneHello>(hello =>
        {
            if (RefusalOf(hello) is { } reason) Sender.Tell(new LaneRefused(hello.Session, reason));
            else if (LaneOf(hello) is null) Open(hello, Sender);
        });
        Receive<ConnectionAccepted>(accepted =>
        {
            if (LaneOf(accepted.Hello) is { } lane) lane.Tell(accepted);
            else if (RefusalOf(accepted.Hello) is { } reason) accepted.Connection.EndWith(new LaneRefused(accepted.Hello.Session, reason));
            else Open(accepted.Hello, ActorRefs.Nobody).Tell(accepted);
        });
    }

    public static Props Props(Traffic traffic, Func<IActorRef, LaneHello, Props> laneOf) =>
        Akka.Actor.Props.Create(() => new ClientGateActor(traffic, laneOf));

    private static string NameOf(LaneHello hello) => hello.Session.ToString("x16", CultureInfo.InvariantCulture);

    private static IActorRef? LaneOf(LaneHello hello) => Context.Child(NameOf(hello)) is var lane && lane.IsNobody() ? null : lane;

    /// <summary>The loops take turns. The first one comes last, because it also runs transactions and watches.</summary>
    private IActorRef Open(LaneHello hello, IActorRef client)
    {
        _lastLoop = (_lastLoop + 1) % _traffic.Loops.Length;
        return Context.ActorOf(_laneOf(client, hello).WithDispatcher(LoopDispatchers.NameOf(_lastLoop)), NameOf(hello));
    }

    /// <summary>Why a client is rejected; null if it is accepted.</summary>
    private string? RefusalOf(LaneHello hello) =>
        hello.Version != LaneHello.ProtocolVersion ? $"this node requires version {LaneHello.ProtocolVersion} of the lane protocol"
        : Context.GetChildren().Count() >= ClientLimit ? $"this node has reached its limit of {ClientLimit} clients"
        : !_traffic.Descriptors.AllowClient
            ? $"this node is near its limit of {_traffic.Descriptors.Limit} open files and connections (ulimit -n), " +
                "and reserves the rest for its stores and the other nodes"
        : null;
}
