using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

// The requests that watches send to the local coordinator. None of them leaves the process.

/// <summary>
/// Reads a state of a key that a majority of its owners holds. The response is <see cref="AgreedState"/>, a <see cref="RequestFailure"/>,
/// or a <c>ContendedRead</c> if a strong key needs a consensus round.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Sources">The nodes that have reported a change of the key. They are read first.</param>
internal sealed record AgreedRead(ReadOnlyMemory<byte> Key, ImmutableArray<ReplicaId> Sources) : IProtocolMessage;

/// <summary>A state of a key that no later <see cref="AgreedRead"/> goes behind.</summary>
/// <param name="Row">The value; null if the key has none.</param>
internal sealed record AgreedState(Found? Row) : ClientReply
{
    /// <summary>The sources that did not respond, and may therefore hold a newer state.</summary>
    public ImmutableArray<ReplicaId> Unread { get; init; } = [];

    /// <summary>When a version of an ordinary key last expired, in Unix milliseconds; null if none has.</summary>
    public long? ExpiredAt { get; init; }
}

/// <summary>
/// Lists the keys that may exist, without reading them. The response is <see cref="CandidatePage"/> or a <see cref="RequestFailure"/>.
/// </summary>
/// <param name="Prefix">The keys' prefix.</param>
/// <param name="From">The inclusive lower bound.</param>
/// <param name="WantedKeys">The approximate size of the page.</param>
internal sealed record ListCandidates(ReadOnlyMemory<byte> Prefix, ReadOnlyMemory<byte> From, int WantedKeys) : IProtocolMessage
{
    /// <inheritdoc cref="ReplicaKeyScan.ExpiredSince"/>
    public long? ExpiredSince { get; init; }

    /// <summary>An <see cref="ExpiryIndex"/>, whose entries take the place of keys in the bound and the response; or null.</summary>
    public FieldIndex? Index { get; init; }
}

/// <summary>A page of keys in byte order. Some may be deleted or expired.</summary>
/// <param name="Keys">The keys, each with the owners that a read must include because others may lack its writes.</param>
/// <param name="Next">The start of the next page; empty if this is the last.</param>
internal sealed record CandidatePage(
    IReadOnlyList<(ReadOnlyMemory<byte> Key, ImmutableArray<ReplicaId> Sources)> Keys, ReadOnlyMemory<byte> Next) : ClientReply;

/// <summary>Reads a page of the local change log's rows. The response is <see cref="ExportedChanges"/>.</summary>
/// <param name="From">The first row key; empty for the first page.</param>
internal sealed record ChangeExport(ReadOnlyMemory<byte> From) : ChangeRequest;

/// <param name="Rows">The rows in order; empty after the last page.</param>
internal sealed record ExportedChanges(ImmutableArray<ChangeLogRow> Rows) : ReplicaReply;
