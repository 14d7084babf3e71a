using System.ComponentModel;

namespace AkkaKv.Node;

[Description("The backup to restore, and how to restore it.")]
internal sealed record RestoreBody
{
    public string BackupId { get; set; } = "";

    [Description("When the backup began.")]
    public DateTimeOffset TakenAt { get; set; }

    [Description("The ring from the backup's manifest, in base64.")]
    public string Ring64 { get; set; } = "";

    [Description("The highest revision from the backup's manifest.")]
    public long HighestRevision { get; set; }

    [Description("Restores only the keys with this prefix, in base64. Empty for all keys and the users.")]
    public string Prefix64 { get; set; } = "";

    [Description("Allows the cluster to have keys with the prefix. Those that are in the backup are replaced, and the others are kept.")]
    public bool Overwrite { get; set; }

    [Description("Allows the cluster to have keys with the prefix, and restores only those that it lacks. Excludes overwrite.")]
    public bool SkipExisting { get; set; }

    [Description("Promises to send the anchors of Redis collections first, then their pages, and then all other keys.")]
    public bool SendsPagesFirst { get; set; }

    [Description("For begin: joins the running restore if it has the same backup and options, and a place for this worker.")]
    public RestoreWorkerBody? Worker { get; set; }
}

[Description("The state of a restore.")]
internal sealed record RestoreResponse
{
    public const string None = "none";
    public const string Preparing = "preparing";
    public const string Running = "running";
    public const string Complete = "complete";
    public const string Aborted = "aborted";

    [Description("none, preparing (rules are taking effect), running (in progress or interrupted), complete or aborted.")]
    public string State { get; set; } = None;

    public long? Id { get; set; }

    public string? BackupId { get; set; }

    public string? Prefix { get; set; }

    public string? Prefix64 { get; set; }

    public bool? Overwrite { get; set; }

    public DateTimeOffset? StartedAt { get; set; }

    [Description("The token below which all keys have been stored, as 16 hexadecimal digits.")]
    public string? Position { get; set; }

    [Description("For check and begin: whether the request repeats an unfinished restore.")]
    public bool? IsRepeat { get; set; }

    [Description("For check, and for a worker's begin: the token ranges that earlier runs have stored.")]
    public IReadOnlyList<RestorePartInfo>? Parts { get; set; }

    [Description("Always true. The CLI of version 0.5.0 needs it to keep existing keys.")]
    public bool ComparesKeys { get; set; }

    [Description("Always true. The CLI of version 0.5.0 needs it to restore Redis collections.")]
    public bool RestoresCollections { get; set; }

    [Description("Always true. The CLI of version 0.5.0 needs it to share a restore among workers.")]
    public bool SupportsWorkers { get; set; }

    [Description("The progress of each worker. Absent unless the restore is shared.")]
    public IReadOnlyList<RestoreWorkerInfo>? Workers { get; set; }

    [Description("For GET: the backups of all unfinished restores, oldest first. Absent if there are none.")]
    public IReadOnlyList<string>? UnfinishedBackupIds { get; set; }

    [Description("The lowest revision and fencing token that the cluster issues from now on.")]
    public long RevisionFloor { get; set; }

    [Description("For check: the rules that the cluster has once the restore has begun.")]
    public IReadOnlyList<RuleInfo>? Rules { get; set; }

    [Description("When a restore finishes: the backup's users that this request has added.")]
    public IReadOnlyList<string>? Users { get; set; }

    [Description("How the cluster's rules or access control differ from the backup's.")]
    public IReadOnlyList<string> Warnings { get; set; } = [];
}

[Description("The tokens that one run of a restore has stored, from the end of the previous part.")]
internal sealed record RestorePartInfo
{
    [Description("The run's ID.")]
    public long Id { get; set; }

    [Description("The exclusive end, as 16 hexadecimal digits.")]
    public string Position { get; set; } = "";
}

[Description("The keys that a repeated restore need not send.")]
internal sealed record RestoreConfirmResponse
{
    [Description("One bit for each state in the request, the lowest bit of each byte first, in base64. It is set if the key is confirmed.")]
    public string Confirmed64 { get; set; } = "";
}

[Description("The result of storing a chunk of a backup, or of comparing it with the cluster.")]
internal sealed record RestoreChunkResponse
{
    [Description("The number of keys that were restored or compared.")]
    public int Keys { get; set; }

    [Description("The number of keys that were skipped because they have expired.")]
    public int Expired { get; set; }

    [Description("The number of held locks, which are skipped.")]
    public int Locks { get; set; }

    [Description("The number of keys that already had a value. Not counted by a restore with overwrite.")]
    public int Existing { get; set; }

    [Description("The number of existing keys whose value differs from the backup's.")]
    public int Conflicts { get; set; }

    [Description("One of those keys. Bytes that are not valid UTF-8 are replaced.")]
    public string? ConflictingKey { get; set; }

    [Description("All of those keys, in base64, except the undecided ones. Absent if none, and from version 0.5.0.")]
    public IReadOnlyList<string>? Conflicts64 { get; set; }

    [Description("The conflicting keys, in base64, whose collections may have the same elements in different pages. Absent if none.")]
    public IReadOnlyList<string>? Undecided64 { get; set; }

    [Description("The number of Redis collections among the keys that were restored or compared.")]
    public int Collections { get; set; }

    [Description("The number of those collections whose keys already had a value.")]
    public int ExistingCollections { get; set; }

    [Description("The number of Redis collections that were skipped because the backup has no pages of their own.")]
    public int Damaged { get; set; }

    [Description("The owners that are down, and receive the keys through hinted handoff. Absent if none.")]
    public IReadOnlyList<string>? HintedNodes { get; set; }
}

[Description("A step in computing the digest of a Redis collection's elements.")]
internal sealed record RestoreDigestResponse
{
    [Description("The digest of consecutive entries, as 16 hexadecimal digits. The collection's is the sum of all steps, modulo 2^64.")]
    public string Sum { get; set; } = "";

    [Description("The position of the next step; 0 after the last.")]
    public long Next { get; set; }

    [Description("The key's version. If it differs between steps, the collection has changed.")]
    public string Version { get; set; } = "";
}
