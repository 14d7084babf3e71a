namespace AkkaKv.Cli;

/// <summary>The keys that a listing selects.</summary>
internal sealed record KeyQuery
{
    /// <summary>Only keys that begin with this text are read; empty for all.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>The index whose field the bounds and <see cref="EqualTo"/> apply to; null to select by key.</summary>
    public string? Index { get; init; }

    /// <summary>The value of the indexed field; null for a range.</summary>
    public string? EqualTo { get; init; }

    /// <summary>True to accept the reachable results of an index query if a partition lacks its quorum.</summary>
    public bool AllowsIncomplete { get; init; }

    /// <summary>The inclusive lower bound; null for none. Requires key order.</summary>
    public string? From { get; init; }

    /// <summary>The exclusive upper bound; null for none. Requires key order.</summary>
    public string? Until { get; init; }

    /// <summary>The read quorum; null for the cluster's default. Requires key order.</summary>
    public string? Quorum { get; init; }

    /// <summary>True to read keys without their values.</summary>
    public bool OmitsValues { get; init; }

    /// <summary>True if a scan in token order cannot serve this query.</summary>
    public bool NeedsIndex => (Index ?? From ?? Until ?? Quorum) is not null;
}

/// <summary>Whether a listing uses the nodes' key indexes, and what it does if they are unavailable.</summary>
internal enum ListingOrder
{
    /// <summary>Scans in token order, which is the fastest way to read all keys.</summary>
    Token,

    /// <summary>Lists in key order, or else scans in token order.</summary>
    KeyOrToken,

    /// <summary>Lists in key order, or else scans and sorts in memory.</summary>
    KeyOrSorted,

    /// <summary>Lists in key order, or else fails.</summary>
    Key,
}
