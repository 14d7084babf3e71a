using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A key that an index has returned.</summary>
/// <param name="Key">The key.</param>
/// <param name="Position">The cursor that continues the listing with this candidate.</param>
internal readonly record struct Candidate(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Position)
{
    /// <summary>The owners whose indexes have the entry, one of which should be read; null if any quorum will do.</summary>
    public List<ReplicaId>? ListedBy { get; init; }

    /// <summary>The owners that must all be read, because any of them may be the only one with some write; usually empty.</summary>
    public ImmutableArray<ReplicaId> Sources { get; init; } = [];
}

/// <summary>The candidates that one round of a listing reads.</summary>
/// <param name="Candidates">The candidates, in the order of the listing.</param>
/// <param name="End">The cursor after them; empty if the listing is then complete.</param>
internal sealed record CandidateRound(IReadOnlyList<Candidate> Candidates, ReadOnlyMemory<byte> End);

/// <summary>Decides by their values which candidates belong in a page.</summary>
/// <param name="Select">Returns the row to show for a candidate's committed value; null for none.</param>
/// <param name="OnProgress">Called when a read has ended outside of the operation's own events.</param>
internal sealed record CandidateFilter(Func<Candidate, Found, Found?> Select, Action OnProgress)
{
    /// <summary>Called for a candidate that is resolved without its quorum; null to fail instead.</summary>
    public Action? OnIncomplete { get; init; }
}
