using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Hosting;

/// <summary>Extensions for actors that run under an <see cref="AkkaKvCoordinationLease"/>.</summary>
public static class AkkaKvActorContextExtensions
{
    /// <summary>
    /// Returns the <see cref="AkkaKvLease.FencingToken"/> of the lease that protects this cluster singleton or sharded entity, or the one
    /// that this actor descends from. Returns null if the lease has been lost, in which case the actor must not act.
    /// </summary>
    /// <exception cref="InvalidOperationException">No AkkaKv lease protects the actor.</exception>
    public static long? GetFencingToken(this IActorContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        var lease = ActorLeases.Of(context.System).Find(context.Self.Path) ?? throw new InvalidOperationException(
            $"No AkkaKv lease protects {context.Self.Path}. Set the LeaseImplementation of its singleton or shard region.");
        return lease.FencingToken;
    }
}
