namespace AkkaKv.Node;

/// <summary>Backups and restores, for the admin API, the findings and the metrics. Thread-safe.</summary>
internal sealed class BackupHandle(NodeContext node, SendToReplica send)
{
    public LastBackup LastBackup { get; } = new(node, send);

    public LastRestore LastRestore { get; } = new(node, send);

    /// <summary>Exports token ranges; null until the first actor system has started.</summary>
    public RangeExport? Export { get; private set; }

    /// <summary>Runs the steps of a restore; null until the first actor system has started.</summary>
    public RestoreCoordinator? Restores { get; private set; }

    public void Attach(RangeExport export, RestoreCoordinator restores) => (Export, Restores) = (export, restores);
}
