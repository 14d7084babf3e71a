using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// Asks a store to commit a finished ingestion while none of its writes is in progress. The response is <see cref="ReplicaStored"/> or a
/// rejection. Never leaves the process.
/// </summary>
/// <param name="Ingestion">The ingestion, which the sender still owns.</param>
/// <param name="Tokens">The tokens of its first and last rows.</param>
/// <param name="PurgeNumber">The lowest purge number that any of its rows was read under.</param>
/// <param name="PurgesAtStart">The local purge state before its first row was checked.</param>
internal sealed record IngestRequest(IIngestion Ingestion, TokenRange Tokens, ulong PurgeNumber, TokenMap<PurgeState> PurgesAtStart)
    : ReplicaRequest
{
    /// <summary>The keys that must not be watched, because an ingestion does not log its changes.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Keys { get; init; } = [];

    /// <inheritdoc/>
    internal override Token? RowToken => Tokens.First;

    /// <summary>Returns a rejection if a purge may have removed or pruned any of the rows since they were read; otherwise null.</summary>
    public ReplicaRefusal? CheckPurges(PurgeTable purges)
    {
        var current = purges.Current.ValuesOf(Tokens).ToList();
        var number = current.Max(state => state.Number);
        var knownPrunings = PurgesAtStart.ValuesOf(Tokens).Select(state => state.Pruned).Append(null);
        var detail = number > PurgeNumber ? $"the rows were read under purge number {PurgeNumber}, but the current number is {number}"
            : current.Exists(state => !knownPrunings.Contains(state.Pruned)) ? "a purge has pruned version vectors in the meantime"
            : null;
        return detail is null ? null : new ReplicaRefusal(RefusalReason.StalePurge, detail) { PurgeNumber = number };
    }
}
