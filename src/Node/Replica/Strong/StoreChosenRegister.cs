using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Gives the local replica a register that a majority has accepted. The response is a <see cref="RegisterVote"/>. Never sent to a peer.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Record">The record of a replica in that majority.</param>
/// <param name="PurgeNumber">The local purge number from before the majority was queried.</param>
internal sealed record StoreChosenRegister(ReadOnlyMemory<byte> Key, RegisterRecord Record, ulong PurgeNumber) : ReplicaRequest
{
    /// <inheritdoc/>
    internal override Token? RowToken => Token.Of(Key.Span);
}
