namespace AkkaKv.Node;

/// <summary>Settings that control how soon the space of deleted and expired keys is reclaimed.</summary>
internal sealed record ReclaimSettings
{
    /// <summary>How long an expired value is kept, so that a wrong clock cannot destroy it.</summary>
    public required TimeSpan ExpiryDelay { get; init; }

    /// <summary>The minimum time between two automatic purges of a partition.</summary>
    public required TimeSpan PurgeInterval { get; init; }

    internal static ReclaimSettings Read(SettingsReader read) => new()
    {
        ExpiryDelay = read.Duration("akkakv.reclaim.expiry-delay", TimeSpan.FromSeconds(1), TimeSpan.FromDays(365)),
        PurgeInterval = read.Duration("akkakv.reclaim.purge-interval", TimeSpan.FromMilliseconds(10), TimeSpan.FromDays(7)),
    };
}
