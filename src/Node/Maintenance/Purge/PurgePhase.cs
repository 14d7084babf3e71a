namespace AkkaKv.Node;

/// <summary>The next step of a purge. The numbers are persisted.</summary>
internal enum PurgePhase
{
    /// <summary>One replica checks whether it holds any record that could be purged.</summary>
    Survey = 0,

    /// <summary>
    /// The participants raise the partition's purge number, and report stray copies: records that they hold without being a replica.
    /// </summary>
    Raise = 1,

    /// <summary>The replicas remove the deleted records that all of them listed with the same hash.</summary>
    Remove = 2,

    /// <summary>The participants are told that the purge has ended.</summary>
    Close = 3,

    /// <summary>The purge has ended.</summary>
    Ended = 4,
}
