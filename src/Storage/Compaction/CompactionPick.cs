using System.Collections.Immutable;

namespace AkkaKv.Storage;

/// <summary>The input tables and output level of a compaction.</summary>
/// <param name="Inputs">The tables and their levels. Level 0 tables are ordered newest first, and the others by key.</param>
/// <param name="OutputLevel">No table that remains in this level overlaps the inputs.</param>
/// <param name="IsMove">A trivial move: the inputs overlap nothing, not even each other, so they need no rewrite.</param>
internal sealed record CompactionPick(ImmutableArray<(int Level, TableInfo Table)> Inputs, int OutputLevel, bool IsMove);
