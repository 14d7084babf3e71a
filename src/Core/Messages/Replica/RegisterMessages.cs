namespace AkkaKv.Protocol;

// Messages about strong keys. Each such key is a register on whose value a majority of its owners agrees.

/// <summary>
/// A coordinator's request to an owner of a strong key. Answered by <see cref="RegisterVote"/>, once that is synced, or by
/// <see cref="ReplicaRefusal"/>.
/// </summary>
/// <param name="Key">The key.</param>
internal abstract record RegisterRequest(ReadOnlyMemory<byte> Key) : ReplicaRequest
{
    /// <inheritdoc/>
    internal override Token? RowToken => Token.Of(Key.Span);
}

/// <summary>Asks for the promise to accept nothing with a lower ballot, and for the record.</summary>
/// <param name="Key">The key.</param>
/// <param name="Ballot">The ballot.</param>
internal sealed record RegisterPrepare(ReadOnlyMemory<byte> Key, Ballot Ballot) : RegisterRequest(Key);

/// <summary>Asks for the record, with promises that are not durable yet. A <see cref="ReplicaRead"/> does not show those.</summary>
/// <param name="Key">The key.</param>
internal sealed record RegisterQuery(ReadOnlyMemory<byte> Key) : RegisterRequest(Key);

/// <summary>Asks to accept a register.</summary>
/// <param name="Key">The key.</param>
/// <param name="Record">The encoded record that the owner holds from then on, with the ballot of the request.</param>
internal sealed record RegisterAccept(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Record) : RegisterRequest(Key);

/// <summary>An owner's answer to a <see cref="RegisterRequest"/>.</summary>
/// <param name="IsGranted">True if the owner consents, and the effect is durable.</param>
/// <param name="Promised">The highest ballot that the owner has promised.</param>
internal sealed record RegisterVote(bool IsGranted, Ballot Promised) : ReplicaReply
{
    /// <summary>The owner's encoded record, for a granted <see cref="RegisterPrepare"/> and a <see cref="RegisterQuery"/>; else empty.</summary>
    public ReadOnlyMemory<byte> Record { get; init; }
}
