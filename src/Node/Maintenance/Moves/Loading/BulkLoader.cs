using System.Collections.Immutable;

namespace AkkaKv.Node;

/// <summary>Begins the bulk loads of one node.</summary>
/// <param name="writer">Merges a record into a store through the ordinary write path.</param>
/// <param name="purges">The node's purge numbers.</param>
/// <param name="stores">The node's store count.</param>
internal sealed class BulkLoader(IRecordWriter writer, PurgeTable purges, int stores = 1) : IBulkLoader
{
    /// <summary>One entry per store; empty if every row takes the ordinary write path.</summary>
    public ImmutableArray<IngestionTarget> Targets { get; init; } = [];

    public LoadLimits Limits { get; init; } = new();

    /// <inheritdoc/>
    public IBulkLoad Begin(TokenRange range, int? store = null, long? arrivalEpoch = null, bool isCopy = false) =>
        new BulkLoad(range, store, stores, Targets, Limits, new MergeQueue(writer, isCopy), purges) { ArrivalEpoch = arrivalEpoch };
}

/// <summary>The sizes that shape a bulk load's chunks. They count row keys and records.</summary>
internal sealed record LoadLimits
{
    /// <summary>A store's share of a chunk takes the ordinary write path unless it reaches this size.</summary>
    public long MinimumTableBytes { get; init; } = 256 << 10;

    /// <summary>A chunk is full when one store's share reaches this size.</summary>
    public long TableBytes { get; init; } = 64 << 20;

    /// <summary>A chunk is also full when one store's share has this many rows, because each takes memory until the commit.</summary>
    public int TableRows { get; init; } = 250_000;

    /// <summary>The same limit for the size of its keys, which wait in memory for the key index.</summary>
    public long KeyBytes { get; init; } = 4 << 20;

    /// <summary>A chunk is also full when the rows that wait in memory for the ordinary write path reach this size.</summary>
    public long MergeBytes { get; init; } = 4 << 20;
}
