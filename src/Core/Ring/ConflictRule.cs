using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>How concurrent writes of a key are resolved. The numeric values are part of the disk format.</summary>
internal enum ConflictPolicy
{
    /// <summary>Readers see all of them as siblings, until a write that has seen them supersedes them.</summary>
    Siblings = 0,

    /// <summary>Readers see the write with the latest timestamp; if timestamps are equal, the one with the higher dot.</summary>
    LastWriteWins = 1,

    /// <summary>
    /// Like <see cref="Siblings"/>, but a put without a context is concurrent with every existing version: it adds a sibling instead of
    /// replacing the value.
    /// </summary>
    KeepConcurrent = 2,

    /// <summary>Linearizable: the owners agree on one write at a time, and every read sees the latest write.</summary>
    Strong = 3,

    /// <summary>
    /// The first step toward <see cref="Strong"/>. Like <see cref="Siblings"/>, but each write waits for a majority of the owners, and
    /// fallback nodes do not count.
    /// </summary>
    BecomingStrong = 4,

    /// <summary>
    /// The second step, after every node has seen the first. The owners are repaired so that each has all earlier writes.
    /// </summary>
    NearlyStrong = 5,
}

/// <summary>The conflict policy for all keys with a prefix. If several rules match a key, the longest prefix wins.</summary>
/// <param name="Prefix">The prefix, as bytes; empty for every key.</param>
/// <param name="Policy">How concurrent writes to these keys are resolved.</param>
internal sealed record ConflictRule(ImmutableArray<byte> Prefix, ConflictPolicy Policy);
