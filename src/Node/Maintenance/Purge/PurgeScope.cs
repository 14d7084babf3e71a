namespace AkkaKv.Node;

/// <summary>
/// The work of one purge. A purge removes and prunes a limited number of records, so a large partition may need several, each of which
/// continues where the previous one stopped.
/// </summary>
/// <param name="RemoveFrom">The lowest token whose record may be removed; null to remove nothing.</param>
/// <param name="PruneFrom">The lowest token whose version vector may be pruned; null to prune nothing.</param>
internal sealed record PurgeScope(ulong? RemoveFrom, ulong? PruneFrom)
{
    public static PurgeScope All { get; } = new(0, 0);

    /// <summary>Only prunes. Removing a record would close a dot epoch and so lengthen the vectors again.</summary>
    public static PurgeScope PruneOnly { get; } = new(null, 0);

    /// <summary>Only raises the purge number, which lets the owners forget pruned entries and clear stray marks.</summary>
    public static PurgeScope Empty { get; } = new(null, null);

    /// <summary>The purge does not ask a member for its holdings again if its report is younger than this.</summary>
    public long MinimumReportAgeMilliseconds { get; init; }

    /// <summary>True if the purge covers the whole partition.</summary>
    public bool IsAll => RemoveFrom == 0 && PruneFrom == 0;
}
