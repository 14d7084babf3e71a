using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>What to restore from a backup, and how.</summary>
/// <param name="Prefix">Only keys with this prefix are restored; empty for all.</param>
/// <param name="ChunkEntries">The most entries in one request.</param>
internal sealed record RestoreOptions(byte[] Prefix, int ChunkEntries)
{
    public bool Overwrite { get; init; }

    public bool SkipExisting { get; init; }

    public bool IsDryRun { get; init; }

    /// <summary>Null unless several processes share the restore.</summary>
    public Worker? Worker { get; init; }

    /// <summary>The tokens that this process restores.</summary>
    public TokenSpan Span => Worker?.Share ?? TokenSpan.All;

    /// <summary>True if the operator has not said what to do with a key that has another value than in the backup.</summary>
    public bool RejectsConflicts => !Overwrite && !SkipExisting;

    /// <summary>Leaves the hidden keys of collections to the <see cref="CollectionSelector"/>.</summary>
    public bool Selects(BackupEntry entry) =>
        entry.Rows.Any(row => row.Key.Span.StartsWith(Prefix) && !CollectionKeys.Contains(row.Key.Span));
}
