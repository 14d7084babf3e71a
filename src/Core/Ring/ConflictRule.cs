using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>How concurrent writes of a key are resolved. The numbers are on disk.</summary>
public enum ConflictPolicy
{
    /// <summary>Readers see all of them as siblings, until a write that has seen them supersedes them.</summary>
    Siblings = 0,

    /// <summary>Readers see the write with the latest timestamp; if timestamps are equal, the one with the higher dot.</summary>
    LastWriteWins = 1,

    /// <summary>
    /// Like <see cref="Siblings"/>, but a put without a context counts as concurrent with everything: it becomes a sibling instead of replacing what
    /// is there.
    /// </summary>
    KeepConcurrent = 2,

    /// <summary>There are none: the owners agree on one write after the other, and every read sees the latest (linearizability).</summary>
    Strong = 3,

    /// <summary>Like <see cref="Siblings"/>, while keys become strong: each write waits for a majority of the owners, and stand-ins do not count.</summary>
    BecomingStrong = 4,

    /// <summary>The same, once every node knows it. The owners are compared, so that each has all earlier writes.</summary>
    NearlyStrong = 5,
}

/// <summary>The conflict policy for all keys with a prefix. If several rules match a key, the longest prefix wins.</summary>
/// <param name="Prefix">The prefix, as bytes; empty for every key.</param>
/// <param name="Policy">How their concurrent writes are resolved.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record ConflictRule(ImmutableArray<byte> Prefix, ConflictPolicy Policy);
