using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Computes the next ring, or returns null if nothing needs to change. Throws <see cref="RingChangeException"/> if the change is invalid.
/// </summary>
internal delegate RingDocument? RingUpdate(RingDocument ring);

/// <summary>Proposes ring changes. Thread-safe.</summary>
/// <param name="actor">The node's <see cref="RingChangesActor"/>.</param>
internal sealed class RingChanges(IActorRef actor)
{
    /// <summary>
    /// Proposes a change until it is decided or no longer needed. The function is called again for every ring that is decided in the
    /// meantime, so its result must depend only on its argument.
    /// </summary>
    /// <returns>The changed ring, which is durable on this node.</returns>
    /// <exception cref="RingChangeException">
    /// The change is invalid, or too few members responded in time. After a timeout, the change may still take effect.
    /// </exception>
    public Task<RingDocument> ProposeAsync(RingUpdate change, CancellationToken cancellation = default)
    {
        var decided = new TaskCompletionSource<RingDocument>(TaskCreationOptions.RunContinuationsAsynchronously);
        actor.Tell(new RingProposal(change, decided), ActorRefs.NoSender);
        return decided.Task.WaitAsync(cancellation);
    }

    /// <summary>Installs a ring on all reachable nodes without a vote (<see cref="RingChange.Recovered"/>).</summary>
    public void Force(RingDocument ring) => actor.Tell(new RingForced(ring), ActorRefs.NoSender);
}

/// <summary>A ring forced by an operator.</summary>
internal sealed record RingForced(RingDocument Ring) : INoSerializationVerificationNeeded;

/// <summary>A change to propose.</summary>
internal sealed record RingProposal(RingUpdate Change, TaskCompletionSource<RingDocument> Decided) : INoSerializationVerificationNeeded;
