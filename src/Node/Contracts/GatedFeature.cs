using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// A feature that stores something that an earlier release cannot read. It stays off until the operator finalizes the upgrade, so that the
/// cluster can be rolled back until then.
/// </summary>
/// <param name="Name">A stable identifier, which the status API reports.</param>
/// <param name="Level">The <see cref="UpgradeLevel"/> that enables the feature.</param>
/// <param name="Description">A capitalized noun phrase that names the feature for an operator.</param>
internal sealed record GatedFeature(string Name, NodeFeature Level, string Description)
{
    // Declared first, because the initializers of the features add to it.
    private static readonly List<GatedFeature> Registered = [];

    public static GatedFeature CertificateRevocation { get; } =
        Add("certificate-revocation", NodeFeature.Version030, "Revocation of client certificates");

    public static GatedFeature DeletionHolds { get; } =
        Add("deletion-holds", NodeFeature.Version030, "Keeping the events that persistent actors delete during a backup");

    public static GatedFeature BufferedCollections { get; } =
        Add("buffered-collections", NodeFeature.Version030, "The format with which large Redis sets, sorted sets and hashes write less");

    public static GatedFeature KeyLists { get; } =
        Add("transaction-key-lists", NodeFeature.Version030, "A transaction that changes keys and pages whose names exceed 3 MiB");

    public static GatedFeature LocalTransactions { get; } =
        Add("local-transactions", NodeFeature.Version030, "Transactions and collections that need only the replicas of their own keys");

    public static GatedFeature RateLimits { get; } = Add("rate-limits", NodeFeature.Version030, "Limiting the rate of a user");

    public static GatedFeature SiblingDeltas { get; } =
        Add("sibling-deltas", NodeFeature.Version040, "Sending and logging only the new value of a key with siblings");

    public static GatedFeature IndexedExpiry { get; } =
        Add("indexed-expiry", NodeFeature.Version040, "Listings that skip expired keys without reading them");

    public static GatedFeature LocalRebuilds { get; } =
        Add("local-rebuilds", NodeFeature.Version040, "Replacing a lost node while another data center is unreachable");

    public static GatedFeature LocalCopies { get; } =
        Add("local-copies", NodeFeature.Version040, "Sending each partition to a new data center only once");

    public static GatedFeature LocalPurges { get; } =
        Add("local-purges", NodeFeature.Version050, "Purging a partition while members that cannot hold its records are down");

    public static GatedFeature DiskWatchers { get; } =
        Add("disk-watchers", NodeFeature.Version050, "Reporting disk progress to only a few members of a large cluster");

    public static GatedFeature MergeableValues { get; } =
        Add("mergeable-values", NodeFeature.Version050, "Updating counters, sets and maps that the cluster merges");

    public static GatedFeature MergeableHistory { get; } =
        Add("mergeable-history", NodeFeature.Version060, "Keeping the history of counters, sets and maps through deletes and expiry");

    public static GatedFeature InitialExpiry { get; } =
        Add("initial-expiry", NodeFeature.Version060, "A time to live that applies only to a new counter, set or map");

    public static GatedFeature FormerMemberPruning { get; } =
        Add("former-member-pruning", NodeFeature.Version050, "Pruning former members from version vectors");

    public static GatedFeature PartitionGrowth { get; } =
        Add("partition-growth", NodeFeature.Version050, "Splitting partitions automatically as the cluster grows");

    public static GatedFeature Subleaves { get; } =
        Add("subleaves", NodeFeature.Version050, "Finer Merkle trees, with which repair reads less in large clusters");

    public static GatedFeature RotatingMaintenance { get; } =
        Add("rotating-maintenance", NodeFeature.Version050, "Spreading the leaders of purges over the data centers");

    public static GatedFeature Feeds { get; } = Add("feeds", NodeFeature.Version050, "Declaring a feed of the changes to a prefix");

    public static GatedFeature Indexes { get; } = Add("indexes", NodeFeature.Version050, "Declaring an index of a field");

    /// <summary>Earlier releases ignore the header, so one of their nodes could apply a retry again.</summary>
    public static GatedFeature IdempotencyKeys { get; } =
        Add("idempotency-keys", NodeFeature.Version050, "Writing with an idempotency key");

    public static GatedFeature CheckedCursors { get; } =
        Add("checked-cursors", NodeFeature.Version060, "Rejecting the cursor of another listing");

    public static IReadOnlyList<GatedFeature> All => Registered;

    /// <summary>The error message for a request that needs this feature too early.</summary>
    public string Refusal =>
        $"{Description} is not available until the upgrade is finalized. When all nodes are upgraded, run 'akkakv cluster finalize'.";

    /// <summary>True if nodes may use the feature. They must be able to read its data either way, because rings spread gradually.</summary>
    public bool IsEnabledIn(RingDocument ring) => ring.Features.Contains(Level);

    private static GatedFeature Add(string name, NodeFeature level, string description)
    {
        var feature = new GatedFeature(name, level, description);
        Registered.Add(feature);
        return feature;
    }
}
