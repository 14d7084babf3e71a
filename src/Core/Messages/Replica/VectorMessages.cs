using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// Requests the accepted ballots of several strong keys from one of their owners. The response is a <see cref="RegisterVector"/> or a
/// <see cref="ReplicaRefusal"/>.
/// </summary>
/// <param name="Keys">At most <see cref="MaximumKeys"/>. A key may appear more than once.</param>
internal sealed record RegisterVectorQuery(ImmutableArray<ReadOnlyMemory<byte>> Keys) : ReplicaRequest
{
    public const int MaximumKeys = 1024;

    /// <summary>The bounds of <see cref="RecordBytesFor"/>.</summary>
    public const int MinimumRecordBytes = 128 * 1024, MaximumRecordBytes = 1024 * 1024;

    private const int RecordBytesPerKey = 16 * 1024;

    /// <summary>True to return each key's record with its ballot.</summary>
    public bool WantsRecords { get; init; }

    /// <summary>True if the response must show all keys as the replica held them at one instant.</summary>
    public bool IsAtomic { get; init; }

    /// <summary>The limit on the records in the response to a query. A record that does not fit is reported as unknown.</summary>
    /// <remarks>Nobody reserves memory for a response, so it has no room for large values. Their own reads wait for memory.</remarks>
    public static int RecordBytesFor(int keyCount) =>
        (int)Math.Clamp((long)keyCount * RecordBytesPerKey, MinimumRecordBytes, MaximumRecordBytes);

    /// <summary>Any storage actor can read all of its node's stores. The first key selects one, which spreads the work.</summary>
    internal override Token? RowToken => Keys.IsEmpty ? default(Token) : Token.Of(Keys[0].Span);
}

/// <summary>What a replica holds for one strong key. The default means that the key must be read on its own.</summary>
internal readonly record struct RegisterEntry
{
    /// <summary>The ballot of the register that the replica has accepted; the default if there is none.</summary>
    public Ballot Accepted { get; init; }

    /// <summary>The encoded record, if it was requested.</summary>
    public ReadOnlyMemory<byte> Record { get; init; }

    /// <summary>True if the replica has no row for the key, and no purge of its partition is running.</summary>
    public bool IsMissing { get; init; }

    /// <summary>For a missing key, the partition's purge number.</summary>
    public ulong PurgeNumber { get; init; }

    /// <summary>For a missing key, the revision of the partition's <see cref="RegisterFloor"/>.</summary>
    public ulong FloorRevision { get; init; }

    /// <summary>The size of a requested record that did not fit in the response. An estimate if its row was not read.</summary>
    public uint OmittedBytes { get; init; }

    public bool IsKnown() => IsMissing || Accepted != default;

    /// <summary>True if the replica cannot have held anything else for the key between this entry and a later one.</summary>
    /// <remarks>An accepted ballot only increases, and a row disappears only in a purge.</remarks>
    public bool IsUnchangedIn(in RegisterEntry later) =>
        IsKnown() && Accepted == later.Accepted && IsMissing == later.IsMissing && PurgeNumber == later.PurgeNumber;
}

/// <summary>The response to a <see cref="RegisterVectorQuery"/>.</summary>
/// <param name="Entries">One for each key, in the order of the request.</param>
internal sealed record RegisterVector(ImmutableArray<RegisterEntry> Entries) : ReplicaReply;
