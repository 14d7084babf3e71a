namespace AkkaKv.Node;

/// <summary>The limits of Lua scripts that Redis clients send.</summary>
internal sealed record ScriptSettings
{
    /// <summary>The maximum number of scripts that run at the same time.</summary>
    public required int Threads { get; init; }

    /// <summary>The maximum number of scripts that wait for a thread.</summary>
    public required int QueueLength { get; init; }

    /// <summary>How long one run of a script may spend in Lua code. Each command that it calls adds a little time.</summary>
    public required TimeSpan TimeLimit { get; init; }

    /// <summary>The maximum number of bytes that one run of a script may keep in use, in addition to the size of its arguments.</summary>
    public required long MemoryLimitBytes { get; init; }

    /// <summary>The maximum size of a script's source, in bytes.</summary>
    public required int SizeLimitBytes { get; init; }

    /// <summary>The maximum number of cached scripts.</summary>
    public required int CacheEntries { get; init; }

    /// <summary>The maximum memory of the cached scripts, in bytes.</summary>
    public required long CacheBytes { get; init; }

    internal static ScriptSettings Read(SettingsReader read) => new()
    {
        Threads = read.Number("akkakv.redis.scripts.threads", 1, 64),
        QueueLength = read.Number("akkakv.redis.scripts.queue-length", 1, 1_000_000),
        TimeLimit = read.Duration("akkakv.redis.scripts.time-limit", TimeSpan.FromMilliseconds(10), TimeSpan.FromMinutes(1)),
        MemoryLimitBytes = read.Bytes("akkakv.redis.scripts.memory-limit", 1 << 20, 1 << 30),
        SizeLimitBytes = (int)read.Bytes("akkakv.redis.scripts.size-limit", 1 << 10, 1 << 20),
        CacheEntries = read.Number("akkakv.redis.scripts.cache-entries", 1, 1_000_000),
        CacheBytes = read.Bytes("akkakv.redis.scripts.cache-bytes", 1 << 20, 1L << 32),
    };
}
