namespace AkkaKv.Protocol;

/// <summary>Selects the versions of a record that readers see, by the conflict policy of its key.</summary>
/// <remarks>
/// Last-write-wins applies when a record is read, not when it is merged. Replicas keep every version that nothing supersedes, as with siblings, and
/// each selects the same winner. Dropping the losers during merges would be wrong: a loser must still be there when a later write supersedes it
/// together with the winner, and versions dropped under one policy would be missing after a change of policy. The price is the space of truly
/// concurrent versions until the next write, which supersedes everything that its coordinator knows.
/// </remarks>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public static class ConflictResolution
{
    /// <summary>
    /// The record as readers see it. With last-write-wins, that is a record with only the winner and the whole vector. It is only for readers; it is
    /// never stored or sent to a replica.
    /// </summary>
    public static Record Resolve(this Record record, ConflictPolicy policy)
    {
        ArgumentNullException.ThrowIfNull(record);
        if (policy != ConflictPolicy.LastWriteWins || record.Siblings.Length == 1) return record;
        var winner = record.Versions.MaxBy(version => (version.Timestamp, version.Dot))!;
        return new Record(record.Vector, [winner with { Past = record.Vector }]);
    }

    /// <summary>True if the answer to a read depends on the time, because a version can expire.</summary>
    public static bool DependsOnClock(this Record record)
    {
        ArgumentNullException.ThrowIfNull(record);
        foreach (var version in record.Versions)
        {
            if (version.DependsOnClock) return true;
        }

        return false;
    }
}
