namespace AkkaKv.Protocol;

// Paxos messages for strong keys. Each strong key is a register whose value is agreed by a majority of its owners.

/// <summary>
/// A coordinator's request to an owner of a strong key. The response is a <see cref="RegisterVote"/>, sent once the vote is synced, or a
/// <see cref="ReplicaRefusal"/>.
/// </summary>
/// <param name="Key">The key.</param>
internal abstract record RegisterRequest(ReadOnlyMemory<byte> Key) : ReplicaRequest
{
    /// <summary>
    /// An owner whose accepted record is larger responds with <see cref="RegisterVote.Accepted"/> instead; 0 for no limit.
    /// </summary>
    public int RegisterLimitBytes { get; init; }

    /// <inheritdoc/>
    internal override Token? RowToken => Token.Of(Key.Span);
}

/// <summary>Paxos phase 1: requests the record and a promise to reject lower ballots.</summary>
/// <param name="Key">The key.</param>
/// <param name="Ballot">The ballot.</param>
internal sealed record RegisterPrepare(ReadOnlyMemory<byte> Key, Ballot Ballot) : RegisterRequest(Key);

/// <summary>Requests the record, including promises that are not yet durable, which a <see cref="ReplicaRead"/> omits.</summary>
/// <param name="Key">The key.</param>
internal sealed record RegisterQuery(ReadOnlyMemory<byte> Key) : RegisterRequest(Key);

/// <summary>Paxos phase 2: asks the owner to accept a register.</summary>
/// <param name="Key">The key.</param>
/// <param name="Record">The encoded record to store, including the request's ballot.</param>
internal sealed record RegisterAccept(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Record) : RegisterRequest(Key);

/// <summary>
/// Paxos phase 1 for all keys of a partition that have no record: asks an owner to raise the round of its <see cref="RegisterFloor"/>. The
/// response is a <see cref="RegisterVote"/>. An owner grants each round only once, so the request is not idempotent.
/// </summary>
/// <param name="FirstToken">The partition's lowest token.</param>
/// <param name="LastToken">Its highest token.</param>
/// <param name="Round">The new round.</param>
internal sealed record PartitionPrepare(ulong FirstToken, ulong LastToken, ulong Round) : ReplicaRequest
{
    /// <inheritdoc/>
    internal override Token? RowToken => new Token(FirstToken);
}

/// <summary>An owner's response to a <see cref="RegisterRequest"/>.</summary>
/// <param name="IsGranted">True if the owner granted the request and the effect is durable.</param>
/// <param name="Promised">The highest ballot that the owner has promised.</param>
internal sealed record RegisterVote(bool IsGranted, Ballot Promised) : ReplicaReply
{
    /// <summary>
    /// The owner's encoded record, for a granted <see cref="RegisterPrepare"/> and a <see cref="RegisterQuery"/>; otherwise empty.
    /// </summary>
    public ReadOnlyMemory<byte> Record { get; init; }

    /// <summary>True if a queried key has no row, not even a promise.</summary>
    public bool IsNewKey { get; init; }

    /// <summary>The ballot of a record that exceeds <see cref="RegisterRequest.RegisterLimitBytes"/>; otherwise the default.</summary>
    public Ballot Accepted { get; init; }
}
