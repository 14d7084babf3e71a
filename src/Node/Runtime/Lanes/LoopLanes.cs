using System.Collections.Immutable;
using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Tells the lane of an event loop how to reach its peer.</summary>
/// <param name="Relay">The lane that carries its messages while it has no connection.</param>
/// <param name="Target">Where to connect, and with which hello; null if it must not.</param>
/// <param name="Welcome">The peer's acceptance of the outbound session; null while there is none.</param>
internal sealed record LoopLaneRoute(IActorRef Relay, LaneRoute? Target = null, LaneWelcome? Welcome = null)
    : INoSerializationVerificationNeeded;

/// <summary>The inbound session has ended.</summary>
internal sealed record InboundClosed : INoSerializationVerificationNeeded;

/// <summary>The lane of an event loop may have lost messages of an outbound session.</summary>
/// <param name="Session">That session.</param>
/// <param name="Reason">The reason, for the log.</param>
/// <param name="IsSilent">False if the connection broke, as it does when the peer's process exits.</param>
internal sealed record LoopLaneLost(ulong Session, string Reason, bool IsSilent) : INoSerializationVerificationNeeded;

/// <summary>The lanes of all event loops to one peer. Only the first of them, which owns the sessions, calls this class.</summary>
/// <remarks>
/// Two nodes connect as many lanes as the smaller one has loops, and pair them by index. With equal loop counts, a request thus arrives
/// on the loop of its key.
/// </remarks>
/// <param name="lanes">The lane of each loop.</param>
internal sealed class LoopLanes(ImmutableArray<IActorRef> lanes)
{
    /// <summary>Lets the other lanes connect within the outbound session.</summary>
    public void OpenOutbound(LaneRoute route, LaneWelcome welcome)
    {
        var paired = Math.Clamp(welcome.Self.Loops, 1, lanes.Length);
        for (var loop = 1; loop < lanes.Length; loop++)
        {
            var target = route with { Hello = route.Hello with { Loop = loop } };
            lanes[loop].Tell(loop < paired ? new LoopLaneRoute(lanes[0], target, welcome) : new LoopLaneRoute(lanes[loop % paired]));
        }
    }

    /// <summary>Call it before the request senders learn of the loss, so that no lane accepts their next requests.</summary>
    public void CloseOutbound() => TellOthers(new LoopLaneRoute(lanes[0]));

    public void CloseInbound() => TellOthers(new InboundClosed());

    /// <summary>Passes a connection of the inbound session to the lane that its hello names.</summary>
    public void Accept(ConnectionAccepted accepted)
    {
        if (accepted.Hello.Loop > 0 && accepted.Hello.Loop < lanes.Length) lanes[accepted.Hello.Loop].Tell(accepted);
        else accepted.Connection.Dispose();
    }

    public void UseRing(RingChanged changed) => TellOthers(changed);

    private void TellOthers(object message)
    {
        for (var loop = 1; loop < lanes.Length; loop++) lanes[loop].Tell(message);
    }
}
