using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Asks the local replica to store a hint beside its record of a strong key, without changing the record. Never leaves the process.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Target">The owner that missed a write.</param>
internal sealed record KeepRegisterHint(ReadOnlyMemory<byte> Key, ReplicaId Target) : ReplicaRequest
{
    /// <inheritdoc/>
    internal override Token? RowToken => Token.Of(Key.Span);
}
