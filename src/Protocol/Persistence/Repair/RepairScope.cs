namespace AkkaKv.Protocol;

/// <summary>Why a journal is repaired, which determines what the repair may remove.</summary>
internal enum RepairMode
{
    /// <summary>A restore or an import has added keys. The repair removes only keys that it has added.</summary>
    Added,

    /// <summary>A restore has replaced logs. The repair also removes their keys that the backup lacks.</summary>
    Replaced,

    /// <summary>An operator has accepted the loss of the events behind a gap.</summary>
    Requested,
}

/// <summary>Where the value of a key came from.</summary>
internal enum KeyOrigin
{
    /// <summary>An application wrote it to this cluster.</summary>
    Live,

    /// <summary>It is from a backup or an export, and may have been written while that ran.</summary>
    Copied,

    /// <summary>It is from a backup, and was written before that began.</summary>
    BeforeBackup,
}

/// <summary>The backup from which a journal was restored.</summary>
/// <param name="StartedAt">The backup contains every write that was acknowledged before this time.</param>
/// <param name="HoldId">Its ID among the <see cref="RunningBackups"/>; null if it was not listed there.</param>
internal sealed record RestoredBackup(DateTimeOffset StartedAt, long? HoldId)
{
    /// <summary>True if it was read from a data center that may lag. Its hold then began later than <see cref="StartedAt"/>.</summary>
    public bool IsLocal { get; init; }
}

/// <summary>The logs that a repair covers, and what it knows about their keys.</summary>
internal sealed record RepairScope(RepairMode Mode)
{
    /// <summary>Allows for differences between the clocks of the nodes.</summary>
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromSeconds(2);

    /// <summary>The keys of the restore or import; null to cover all logs.</summary>
    public LoadedKeys? Loaded { get; init; }

    public RestoredBackup? Backup { get; init; }

    /// <summary>The prefix to which the restore was limited.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>True to report the changes without making them.</summary>
    public bool IsDryRun { get; init; }

    public bool Includes(ListedLog log) => Loaded?.HasLog(log.KeyPrefix) != false;

    /// <summary>True if the backup has all keys that the log should have afterward.</summary>
    public bool Replaces(ListedLog log) => Mode == RepairMode.Replaced && log.KeyPrefix.StartsWith(Prefix, StringComparison.Ordinal);

    /// <param name="key">The key.</param>
    /// <param name="found">Its versions.</param>
    /// <param name="isSnapshot">True for a snapshot, whose value need not have been read.</param>
    public KeyOrigin OriginOf(ReadOnlySpan<byte> key, Found found, bool isSnapshot = false)
    {
        var isLoaded = Loaded?.Has(key, found, isSnapshot) ?? found.Version.Contains("[restored.", StringComparison.Ordinal);
        if (!isLoaded) return KeyOrigin.Live;
        var writtenAt = found.Versions.Max(version => version.WrittenAt.UnixMilliseconds);
        var isEarlier = Backup is not null && writtenAt > 0 && writtenAt < (Backup.StartedAt - ClockTolerance).ToUnixTimeMilliseconds();
        return isEarlier ? KeyOrigin.BeforeBackup : KeyOrigin.Copied;
    }
}
