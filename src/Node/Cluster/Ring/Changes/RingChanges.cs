using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Computes the next ring, or returns null if nothing needs to change. Throws <see cref="RingChangeException"/> if the change is invalid.
/// </summary>
internal delegate RingDocument? RingUpdate(RingDocument ring);

/// <summary>Stages ring changes, and proposes them through the current <see cref="RingChangesActor"/>. Thread-safe.</summary>
internal sealed class RingChanges
{
    private volatile IActorRef? _actor;

    /// <summary>The changes that are staged on this node but not yet committed.</summary>
    public StagedEdits Staged { get; } = new();

    private IActorRef Actor => _actor ?? throw new RingChangeException("The node is starting. Try again.");

    public void Attach(IActorRef actor) => _actor = actor;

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
        Actor.Tell(new RingProposal(change, decided), ActorRefs.NoSender);
        return decided.Task.WaitAsync(cancellation);
    }

    /// <summary>Changes the access policy immediately, independently of staged edits and partition moves.</summary>
    public Task<RingDocument> ChangeAccessAsync(Func<AccessPolicy, AccessPolicy> edit, CancellationToken cancellation = default) =>
        ProposeAsync(ring => AccessEdits.Apply(ring, edit(ring.Access)), cancellation);

    /// <summary>Installs a ring on all reachable nodes without a vote (<see cref="RingChange.Recovered"/>).</summary>
    public void Force(RingDocument ring) => Actor.Tell(new RingForced(ring), ActorRefs.NoSender);
}

/// <summary>A ring forced by an operator.</summary>
internal sealed record RingForced(RingDocument Ring) : INoSerializationVerificationNeeded;

/// <summary>A change to propose.</summary>
internal sealed record RingProposal(RingUpdate Change, TaskCompletionSource<RingDocument> Decided) : INoSerializationVerificationNeeded;
