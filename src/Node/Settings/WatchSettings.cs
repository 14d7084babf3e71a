namespace AkkaKv.Node;

/// <summary>The limits of watches.</summary>
internal sealed record WatchSettings
{
    /// <summary>The maximum number of watches that this node serves.</summary>
    public required int MaxWatches { get; init; }

    /// <summary>The memory limit, in bytes, of the events that this node keeps for its watchers.</summary>
    public required long BufferBytes { get; init; }

    /// <summary>The size limit, in bytes, of the log of this node's changes to watched prefixes.</summary>
    public required long LogBytes { get; init; }

    /// <summary>The maximum number of expiry times that this node tracks for its watchers.</summary>
    public required int MaxExpiries { get; init; }

    /// <summary>How long this node keeps logging the changes to a prefix after its last watcher has left.</summary>
    public required TimeSpan ResumeWindow { get; init; }

    /// <summary>How often an idle watch receives an empty batch.</summary>
    public required TimeSpan ProgressInterval { get; init; }

    internal static WatchSettings Read(SettingsReader read) => new()
    {
        MaxWatches = read.Number("akkakv.watch.max-watches", 0, 10_000_000),
        BufferBytes = read.Bytes("akkakv.watch.buffer-bytes", 64 * 1024, long.MaxValue),
        LogBytes = read.Bytes("akkakv.watch.log-bytes", 64 * 1024, long.MaxValue),
        MaxExpiries = read.Number("akkakv.watch.max-expiries", 1, 100_000_000),
        ResumeWindow = read.Duration("akkakv.watch.resume-window", TimeSpan.Zero, TimeSpan.FromDays(1)),
        ProgressInterval = read.Duration("akkakv.watch.progress-interval", TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1)),
    };
}
