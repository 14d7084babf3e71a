using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Sends an actor a message from itself at the end of the event loop iteration, after all other messages sent to it in that iteration.
/// </summary>
internal static class AtTurnEnd
{
    /// <summary>Sends the message. If the actor does not run on an event loop, the message is enqueued immediately.</summary>
    /// <param name="self">The actor.</param>
    /// <param name="message">Must always be the same instance of its type, because the first one is cached.</param>
    /// <param name="when">The order relative to other work at the end of the iteration.</param>
    public static void Tell<T>(IActorRef self, T message, LoopStage when)
        where T : class
    {
        if (EventLoop.Current is { } loop) loop.Post(when, Step<T>.Run(message), self);
        else self.Tell(message, self);
    }

    /// <summary>Like <see cref="Tell"/>, but waits until the loop has sent this iteration's frames and polled its sockets again.</summary>
    public static void TellNextTurn<T>(IActorRef self, T message)
        where T : class
    {
        if (EventLoop.Current is { } loop) loop.PostAfter(0, Step<T>.Run(message), self);
        else self.Tell(message, self);
    }

    private static class Step<T>
        where T : class
    {
        private static Action<object>? _run;

        public static Action<object> Run(T message) => _run ??= self => ((IActorRef)self).Tell(message, (IActorRef)self);
    }
}
