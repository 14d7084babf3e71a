namespace AkkaKv.Protocol;

/// <summary>Selects the versions of a record that readers see, by the conflict policy of its key.</summary>
/// <remarks>
/// Last-write-wins applies when a record is read, not when it is merged. Replicas keep every version that has not been superseded, and each
/// selects the same winner. Dropping the losers on merge would be incorrect: a loser must still exist when a later write supersedes it
/// along with the winner, and versions dropped under one policy would be missing after a policy change. The cost is storing concurrent
/// versions until the next write, which supersedes everything that its coordinator has seen.
/// </remarks>
internal static class ConflictResolution
{
    /// <summary>
    /// The record as readers see it. With last-write-wins, that is a record with only the winner and the whole vector. It is only for
    /// readers; it is never stored or sent to a replica.
    /// </summary>
    public static Record Resolve(this Record record, ConflictPolicy policy)
    {
        ArgumentNullException.ThrowIfNull(record);
        if (policy != ConflictPolicy.LastWriteWins || record.Siblings.Length == 1) return record;
        if (record is { HasMergeable: true, Versions.Length: 1 }) return record;
        var winner = record.Versions.MaxBy(version => (version.Timestamp, version.Dot))!;
        return new Record(record.Vector, [winner with { Past = record.Vector }]);
    }

    /// <summary>True if the result of a read depends on the time, because a version can expire.</summary>
    public static bool DependsOnClock(this Record record)
    {
        ArgumentNullException.ThrowIfNull(record);
        foreach (var version in record.VersionHeads)
        {
            if (version.DependsOnClock) return true;
        }

        return false;
    }
}
