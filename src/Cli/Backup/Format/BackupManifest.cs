using System.Buffers;
using System.Security.Cryptography;
using System.Text.Json.Serialization;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>A file of a segment, which is named after its checksum.</summary>
/// <param name="Sha256">The SHA-256 of the file, as 64 lowercase hexadecimal digits.</param>
/// <param name="Bytes">The file's size.</param>
internal sealed record StoredFile(string Sha256, int Bytes)
{
    private static readonly SearchValues<char> HexDigits = SearchValues.Create("0123456789abcdef");

    public static StoredFile Of(ReadOnlySpan<byte> content) => new(Convert.ToHexStringLower(SHA256.HashData(content)), content.Length);

    public static bool IsChecksum(ReadOnlySpan<char> text) => text.Length == 64 && !text.ContainsAnyExcept(HexDigits);
}

/// <summary>One token range of a backup. The totals describe all keys in the range, including those inherited from the parent.</summary>
internal sealed record BackupSegment
{
    [JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)]
    public required ulong First { get; init; }

    /// <summary>The last token, inclusive.</summary>
    [JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)]
    public required ulong Last { get; init; }

    public required long Keys { get; init; }

    /// <summary>The uncompressed size of the keys and their records.</summary>
    public required long KeyBytes { get; init; }

    /// <summary>The sum of the entries' digests, modulo 2^64.</summary>
    [JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)]
    public required ulong Digest { get; init; }

    /// <summary>The entries that differ from the parent's; null if there are none.</summary>
    public StoredFile? Data { get; init; }

    /// <summary>The tokens and digests of <see cref="Data"/>; null if that is.</summary>
    public StoredFile? Index { get; init; }

    /// <summary>The states that differ from the parent's; null if there are none, or if a node of an earlier release was read.</summary>
    public StoredFile? States { get; init; }

    /// <summary>What a segment that has just been downloaded may lack. A manifest has only the union of these.</summary>
    [JsonIgnore]
    public BackupGaps? Gaps { get; init; }

    [JsonIgnore]
    public IEnumerable<StoredFile> Files => new[] { Data, Index, States }.OfType<StoredFile>();

    [JsonIgnore]
    public long StoredBytes => Files.Sum(file => (long)file.Bytes);
}

/// <summary>Describes a backup. The checkpoint of an unfinished backup is a manifest without <see cref="CompletedAt"/>.</summary>
internal sealed record BackupManifest
{
    public required string Id { get; init; }

    /// <summary>The backup on which an incremental backup builds; null for a full backup.</summary>
    public string? ParentId { get; init; }

    /// <summary>0 if the parent is the previous backup; otherwise one more than the level of the backups that this one replaces.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Level { get; init; }

    /// <summary>
    /// A random name for a period in which the cluster cannot have reused a version. The hashes in the states of other periods prove
    /// nothing. Null if the backup has no states.
    /// </summary>
    public string? HashEpoch { get; init; }

    /// <summary>The checksum of the last file that the <see cref="ChainScrub"/> for this backup has read.</summary>
    public string? ScrubbedTo { get; init; }

    public required Guid ClusterId { get; init; }

    /// <summary>The backup contains every write that was acknowledged before this time, unless it is partial.</summary>
    public required DateTimeOffset StartedAt { get; init; }

    public DateTimeOffset? CompletedAt { get; init; }

    /// <summary>When a checkpoint was written, according to the writer's clock; null for a completed backup.</summary>
    public DateTimeOffset? CheckpointedAt { get; init; }

    /// <summary>The snapshot under which a checkpoint's segments were read; 0 for none, and for a completed backup.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    [JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)]
    public ulong SnapshotId { get; init; }

    /// <summary>The ID under which journals have kept their deleted events for this backup; 0 if they have not.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    [JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)]
    public long HoldId { get; init; }

    /// <summary>The cluster's latest restore when the backup began; null if there was none, or if it is unknown.</summary>
    public long? LastRestoreId { get; init; }

    /// <summary>Null unless the backup was read in one data center. It then also has a <see cref="PartialReason"/>.</summary>
    public LocalScope? Local { get; init; }

    /// <summary>Null unless too many nodes were unreadable. A completed backup then also has a <see cref="PartialReason"/>.</summary>
    public BackupGaps? Gaps { get; init; }

    /// <summary>The number of workers that share an unfinished backup; 0 for a single process, and for a completed backup.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Workers { get; init; }

    /// <summary>Why the backup may lack keys, as a clause; null for a complete backup.</summary>
    public string? PartialReason { get; init; }

    /// <summary>The highest revision or fencing token of any strong key, including deleted and purged keys.</summary>
    [JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)]
    public required ulong HighestRevision { get; init; }

    /// <summary>The encoded ring, with its context key zeroed. It holds the prefix rules and the users.</summary>
    public required byte[] Ring { get; init; }

    /// <summary>In token order. The segments of a completed backup cover all tokens.</summary>
    public required IReadOnlyList<BackupSegment> Segments { get; init; }

    /// <summary>True unless the backup may lack writes that only unread nodes hold.</summary>
    [JsonIgnore]
    public bool CoversAllNodes => Local is null && Gaps is null;

    [JsonIgnore]
    public long Keys => Segments.Sum(segment => segment.Keys);

    [JsonIgnore]
    public long KeyBytes => Segments.Sum(segment => segment.KeyBytes);

    [JsonIgnore]
    public IEnumerable<StoredFile> Files => Segments.SelectMany(segment => segment.Files);

    /// <summary>The size of this backup's own files, without those of its ancestors.</summary>
    [JsonIgnore]
    public long StoredBytes => Segments.Sum(segment => segment.StoredBytes);

    public RingDocument DecodeRing() => RingCodec.Decode(Ring);
}
