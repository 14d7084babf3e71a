using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Asks a local store to rewrite a row unchanged, so that the row is newer than a pending drop of the surrounding range. The response is
/// <see cref="ReplicaStored"/> or <see cref="ReplicaRefusal"/>. Never leaves the process.
/// </summary>
internal sealed record RewriteRequest(ReadOnlyMemory<byte> RowKey) : ReplicaRequest
{
    /// <inheritdoc/>
    internal override Token? RowToken => Node.RowKey.TokenOf(RowKey.Span);
}
