using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Sends an actor a message from itself at the end of the event loop's turn, after everything that others send it in this turn.
/// </summary>
internal static class AtTurnEnd
{
    /// <summary>Sends the message. For an actor that runs on no event loop, it goes to the end of the mailbox at once.</summary>
    /// <param name="self">The actor.</param>
    /// <param name="message">The message: always the same instance of its type, because the first one is cached.</param>
    /// <param name="when">Before or after other work at the end of the turn.</param>
    public static void Tell<T>(IActorRef self, T message, TurnEnd when)
        where T : class
    {
        if (EventLoop.Current is { } loop) loop.Post(when, Step<T>.Run(message), self);
        else self.Tell(message, self);
    }

    private static class Step<T>
        where T : class
    {
        private static Action<object>? _run;

        public static Action<object> Run(T message) => _run ??= self => ((IActorRef)self).Tell(message, (IActorRef)self);
    }
}
