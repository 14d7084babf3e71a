namespace AkkaKv.Cli.Tests;

/// <summary>Defects that the test's target and proxy can imitate, to show that the model detects them.</summary>
public enum BackupBug
{
    None,

    /// <summary>A repeated restore keeps its ID, so the owners skip the keys that it has written before.</summary>
    ResumesRestore,

    /// <summary>A repeated restore replaces existing keys without --overwrite.</summary>
    RepeatOverwrites,

    /// <summary>Creating a backup and deleting old ones does not notice damaged files.</summary>
    TrustsFiles,

    /// <summary>A restore takes the latest backup, whatever else the target holds.</summary>
    TakesLatest,

    /// <summary>A restore with --at takes the latest backup.</summary>
    IgnoresTime,
}
