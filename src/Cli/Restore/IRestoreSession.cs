using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>A process's part in the cluster's restore. Failures throw <see cref="CliException"/>.</summary>
internal interface IRestoreSession
{
    /// <summary>Returns the restore's ID once keys may be written.</summary>
    Task<long> BeginAsync(CancellationToken cancellation);

    /// <summary>Records that this process's keys below a token have been stored.</summary>
    Task CheckpointAsync(ulong position, CancellationToken cancellation);

    /// <summary>Records that this process has reached a stage, and waits until all others have.</summary>
    Task ReachAsync(RestoreStage stage, CancellationToken cancellation);

    /// <summary>Completes once all keys are stored, the journals are repaired, and the restore has ended.</summary>
    Task<(JournalResults Journals, RestoreResponse Finished)> FinishAsync(RestoredJournals journals, CancellationToken cancellation);
}
