using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Changes the access policy through the ring's vote, immediately and independently of staged edits and partition moves.</summary>
internal static class AccessChanges
{
    /// <summary>Returns the ring that contains the change, once it is durable and in effect on this node.</summary>
    /// <param name="node">The proposing node.</param>
    /// <param name="edit">Called again for every ring that is decided in the meantime (<see cref="AccessEdits"/>).</param>
    /// <param name="cancellation">Stops waiting. The change may still take effect.</param>
    /// <exception cref="RingChangeException">The change is invalid, or too few members responded in time.</exception>
    public static Task<RingDocument> ProposeAsync(
        NodeParts node, Func<AccessPolicy, AccessPolicy> edit, CancellationToken cancellation = default)
    {
        var changes = node.Administration.Changes ?? throw new RingChangeException("The node is starting. Try again.");
        return changes.ProposeAsync(ring => AccessEdits.Apply(ring, edit(ring.Access)), cancellation);
    }
}
