using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Asks the local replica to store a hint for a strong key without changing the key's record. Never leaves the process.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Target">The replica that missed a write.</param>
internal sealed record StoreRegisterHint(ReadOnlyMemory<byte> Key, ReplicaId Target) : ReplicaRequest
{
    /// <inheritdoc/>
    internal override Token? RowToken => Token.Of(Key.Span);
}
