using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Tells a former member that tries to open a lane that it was removed from the ring.</summary>
/// <remarks>
/// Only present members have a lane actor, so a former member's <see cref="LaneHello"/> becomes a dead letter. The rejection keeps that
/// node from confirming its disk, and makes it retire its data directory (<see cref="LocalDiskCheck"/>).
/// </remarks>
internal sealed class FormerMembersActor : ReceiveActor
{
    private readonly NodeContext _node;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    public FormerMembersActor(NodeContext node)
    {
        _node = node;
        Receive<DeadLetter>(OnDeadLetter);
    }

    public static Props Props(NodeContext node) => Akka.Actor.Props.Create(() => new FormerMembersActor(node));

    /// <inheritdoc/>
    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(DeadLetter));

    /// <inheritdoc/>
    protected override void PostStop() => Context.System.EventStream.Unsubscribe(Self);

    private void OnDeadLetter(DeadLetter letter)
    {
        if (letter.Message is not LaneHello hello || _node.Ring is not { } ring || hello.ClusterId != ring.Document.ClusterId) return;

        // A replica that the ring does not list may be a member of a newer ring.
        if (ring.StateOf(hello.Replica) is null || ring.MemberOf(hello.Replica) is not null) return;
        var reason = PeerDiskCheck.RemovalOf(hello.Replica, ring);
        _log.Warning("Rejected the lane from {0} ({1}): {2}", hello.Name, LaneVerdict.Removed, reason);
        letter.Sender.Tell(new LaneRefused(hello.Session, reason) { Verdict = LaneVerdict.Removed }, Self);
    }
}
