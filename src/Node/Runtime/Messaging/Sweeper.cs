using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;
using Debug = System.Diagnostics.Debug;

namespace AkkaKv.Node;

/// <summary>
/// A timer that runs only while an actor has deadlines to check. It uses the actor's event loop, so it wakes no other thread.
/// </summary>
/// <typeparam name="T">The message that the actor gets.</typeparam>
/// <param name="interval">The time from <see cref="Begin"/> to the message.</param>
internal sealed class Sweeper<T>(TimeSpan interval)
    where T : class, IDeadLetterSuppression, new()
{
    private static readonly T _sweep = new();

    private bool _isStarted;

    /// <summary>Starts the timer if it is not running.</summary>
    public void Begin(IActorContext context)
    {
        Debug.Assert(context.Self.Equals(ActorCell.GetCurrentSelfOrNoSender()), "The actor must be handling a message.");
        if (_isStarted) return;
        _isStarted = true;
        if (EventLoop.Current is { } loop)
            loop.PostAfter((int)interval.TotalMilliseconds, static self => ((IActorRef)self).Tell(_sweep, (IActorRef)self), context.Self);
        else
            context.System.Scheduler.ScheduleTellOnce(interval, context.Self, _sweep, context.Self);
    }

    /// <summary>The actor calls this when it receives the message.</summary>
    public void End() => _isStarted = false;
}
