using Akka.Actor;

namespace AkkaKv.Protocol;

/// <summary>Makes an <c>Ask</c> that cannot return a failure throw the same exception as the client's own methods.</summary>
/// <remarks>Akka would only report the unexpected type. The type that an <c>Ask</c> in another actor system expects is unknown.</remarks>
internal static class TypedAsk
{
    /// <summary>Returns the message that delivers a response to a sender.</summary>
    public static object Adapt(object response, IActorRef sender) =>
        response is RequestFailure failure && Excludes(failure, sender) ? new Status.Failure(ExceptionOf(failure)) : response;

    /// <summary>True if the sender is an <c>Ask</c> for a type that cannot hold the failure.</summary>
    public static bool Excludes(RequestFailure failure, IActorRef sender) => ExpectedTypeOf(sender)?.IsInstanceOfType(failure) == false;

    private static Type? ExpectedTypeOf(IActorRef sender)
    {
        var type = sender.GetType();
        return type.IsGenericType && type.GetGenericTypeDefinition() == typeof(FutureActorRef<>) ? type.GenericTypeArguments[0] : null;
    }

    private static AkkaKvException ExceptionOf(RequestFailure failure)
    {
        if (failure is not RequestTimeout timeout)
            return RequestBuilder.ExceptionOf(failure, failure.Key.IsEmpty ? null : new Get(failure.Key));
        var key = failure.Key.IsEmpty ? null : KeyText.Of(failure.Key);
        return new AkkaKvTimeoutException(timeout, key, timeout.Retry);
    }
}
