using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>A restore that one process runs alone.</summary>
/// <param name="api">The cluster.</param>
internal sealed class SoleSession(RestoreApi api) : IRestoreSession
{
    private long _id;

    public async Task<long> BeginAsync(CancellationToken cancellation)
    {
        _id = await api.BeginAsync(cancellation);
        return _id;
    }

    public Task CheckpointAsync(ulong position, CancellationToken cancellation) => api.CheckpointAsync(_id, position, cancellation);

    public Task ReachAsync(RestoreStage stage, CancellationToken cancellation) => Task.CompletedTask;

    public async Task<(JournalResults Journals, RestoreResponse Finished)> FinishAsync(
        RestoredJournals journals, CancellationToken cancellation)
    {
        var repaired = await journals.RepairAsync(cancellation);
        return (repaired, await api.FinishAsync(_id, cancellation));
    }
}
