using System.Collections.Immutable;

namespace AkkaKv.Storage;

/// <summary>The input tables and output level of a compaction.</summary>
/// <param name="Inputs">The tables and their levels. Level 0 tables are ordered newest first, and the others by key.</param>
/// <param name="OutputLevel">Unless it is level 0, no table that remains in this level overlaps the inputs.</param>
/// <param name="IsMove">A trivial move: the inputs overlap nothing, not even each other, so they need no rewrite.</param>
internal sealed record CompactionPick(ImmutableArray<(int Level, TableInfo Table)> Inputs, int OutputLevel, bool IsMove)
{
    /// <summary>Outputs are cut wherever this many leading key bits change. Null to cut by size alone.</summary>
    public int? ShardBits { get; init; }

    /// <summary>
    /// The outputs will be the oldest tables in their range, so <see cref="StorageOptions.LastLevelCompression"/> applies.
    /// </summary>
    public bool IsLast { get; init; }

    public long InputBytes => Inputs.Sum(input => input.Table.FileBytes);
}
