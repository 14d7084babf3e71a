namespace AkkaKv.Protocol;

// Hyperion numbers the types of control messages by their position, so these two keep the places 18 and 19.

/// <summary>The autoscaler of version 0.5.0 sends it to a member whose hello it has not seen yet. Nodes ignore it.</summary>
/// <param name="Epoch">The epoch of the sender's ring.</param>
internal sealed record LoadQuery(long Epoch) : IControlMessage;

/// <summary>No node sends it.</summary>
internal sealed record RetiredMessage;
