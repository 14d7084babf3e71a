namespace AkkaKv.Cli;

/// <summary>What the backup commands use in addition to the terminal. Tests replace it to inject I/O failures.</summary>
/// <param name="OpenTarget">Opens the target that the user has named.</param>
internal sealed record BackupEnvironment(Func<string, IBackupTarget> OpenTarget)
{
    /// <summary>The most entries in one request of a restore. This bounds its duration if the keys are handled one by one.</summary>
    public int ChunkEntries { get; init; } = 20_000;

    public static BackupEnvironment Of(Terminal terminal) =>
        new(location => BackupTarget.Open(location, terminal.Environment, terminal.Time));
}
