using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A local record that a purge could prune.</summary>
/// <param name="Token">The key's token.</param>
/// <param name="Hash">The record's hash.</param>
/// <param name="Entries">The vector entries that can be removed; empty if only retry marks can.</param>
/// <param name="Reports">What removing its retry marks and horizons needs.</param>
internal sealed record PrunableRecord(ulong Token, ulong Hash, ImmutableArray<VectorEntry> Entries, ReportsNeeded? Reports);

/// <summary>The records that one purge may prune. They are collected before any member raises the purge number. Not thread-safe.</summary>
/// <remarks>
/// <para>It is not enough that all replicas hold the same record at the time of pruning. A replica that was behind could have sent an old
/// version under the new purge number, and caught up afterward. Without its vector entry, that version would return as a sibling.</para>
/// <para>An entry is therefore pruned only if it was prunable on all replicas before the number was raised, and still is with the same
/// counter. No replica has then held a version of its actor under the new number.</para>
/// </remarks>
internal sealed class PruningCandidates
{
    /// <summary>
    /// The number of vectors after which a purge stops. The owners keep the pruned entries in their <see cref="PurgeTable"/> until the next
    /// purge, and rewrite that file for every batch.
    /// </summary>
    public const int VectorsLimit = 1024;

    private readonly List<ulong> _tokens = [];
    private readonly HashSet<(ulong Token, VectorEntry Entry)> _entries = [];
    private int _vectors;

    /// <summary>The tokens of the records with entries or retry marks to prune, in ascending order.</summary>
    public IReadOnlyList<ulong> Tokens => _tokens;

    /// <summary>The token at which the next purge continues; null if the partition was read to its end.</summary>
    public ulong? Next { get; set; }

    /// <summary>The replicas whose entries may be pruned.</summary>
    public IEnumerable<ReplicaId> Writers => _entries.Select(pair => pair.Entry.Actor.Replica).Distinct();

    public bool IsFull => _vectors >= VectorsLimit || _tokens.Count >= PurgeCandidates.RecordsLimit;

    /// <summary>Adds a page of records.</summary>
    /// <param name="tokens">The tokens of all records in the page.</param>
    /// <param name="agreed">The records with long vectors that all replicas hold with the same hash.</param>
    public void Add(IEnumerable<ulong> tokens, IReadOnlyList<PrunableRecord> agreed)
    {
        _tokens.AddRange(tokens);
        _entries.UnionWith(agreed.SelectMany(record => record.Entries.Select(entry => (record.Token, entry))));
        _vectors += agreed.Count;
    }

    /// <summary>What to prune from a record that all replicas hold with the same hash after the number was raised.</summary>
    public PrunedKey ToPrune(PrunableRecord record, PurgeParticipants participants)
    {
        var actors = record.Entries
            .Where(entry => _entries.Contains((record.Token, entry)) && participants.HasClearedWriter(entry.Actor.Replica))
            .Select(entry => entry.Actor);

        // An owner keeps the retry marks and horizons of a record whose hash differs.
        return new PrunedKey(record.Token, participants.HasReports(record.Reports) ? record.Hash : 0, [.. actors]);
    }
}
