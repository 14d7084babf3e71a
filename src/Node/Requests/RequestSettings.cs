namespace AkkaKv.Node;

/// <summary>The limits and delays of one event loop's <see cref="RequestPipeline"/>.</summary>
internal sealed record RequestSettings
{
    public required int ValueBytesLimit { get; init; }

    /// <summary>The maximum number of client requests in flight at a coordinator.</summary>
    public required int RequestLimit { get; init; }

    /// <summary>The timeout of a request that has none of its own.</summary>
    public required TimeSpan Timeout { get; init; }

    /// <summary>A read is also sent to another replica when a response takes longer than both this and the p95 of recent reads.</summary>
    public required long HedgeAfterMilliseconds { get; init; }

    /// <summary>How long a coordinator may be silent, while other nodes respond, before its requests are hedged.</summary>
    public required long FailoverAfterMilliseconds { get; init; }

    /// <summary>How long a write that is short of W acknowledgments waits for a replica before it uses a fallback node.</summary>
    public required long FallbackAfterMilliseconds { get; init; }

    /// <summary>How long a replica may take to acknowledge a write before a hint is stored for it, unless the deadline is later.</summary>
    public required long HintAfterMilliseconds { get; init; }

    public required OverdueWrites Overdue { get; init; }

    /// <summary>Whether default reads may be degraded (<see cref="SloppyReads"/>).</summary>
    public required bool HasSloppyReads { get; init; }

    public required SiblingLimits Siblings { get; init; }

    /// <inheritdoc cref="SiblingDelta.MinimumBytes"/>
    public required int MinimumDeltaBytes { get; init; }

    /// <summary>The lowest fencing token for a new lease holder.</summary>
    public required ulong MinimumFencingToken { get; init; }

    /// <summary>The loop's memory for <see cref="RegisterPromises"/>.</summary>
    public required long PromiseCacheBytes { get; init; }

    /// <summary>The limit of the loop's <see cref="LargeReadWindow"/>.</summary>
    public required long LargeReadBytes { get; init; }

    /// <summary>The shortest delay of an early hedge.</summary>
    public long HedgeFloorMilliseconds => HedgeAfterMilliseconds / 10;

    /// <summary>A slow relay is bypassed before its targets are replaced with fallback nodes.</summary>
    public long RelayPatienceMilliseconds => FallbackAfterMilliseconds / 2;

    /// <summary>How long a peer may leave a coordinator's request unanswered before the router probes it.</summary>
    /// <remarks>With several data centers, no write is hedged early, and a short limit would only add probes of distant peers.</remarks>
    public long QuietAfterMilliseconds(Ring? ring) => FailoverAfterMilliseconds / (ring?.DataCenters.Length > 1 ? 5 : 20);

    /// <summary>The settings of one of a node's loops, which share its memory equally.</summary>
    public static RequestSettings Of(NodeSettings settings, MemoryBudget memory, int loops) => new()
    {
        ValueBytesLimit = settings.ValueBytesLimit,
        RequestLimit = settings.RequestsInFlight,
        Timeout = settings.RequestTimeout,
        HedgeAfterMilliseconds = (long)settings.HedgeAfter.TotalMilliseconds,
        FailoverAfterMilliseconds = (long)settings.FailoverAfter.TotalMilliseconds,
        FallbackAfterMilliseconds = (long)settings.Hints.StandInAfter.TotalMilliseconds,
        HintAfterMilliseconds = (long)settings.Hints.After.TotalMilliseconds,
        Overdue = OverdueWrites.For(settings.FailoverAfter, settings.LaneSilence),
        HasSloppyReads = settings.HasSloppyReads,
        Siblings = settings.SiblingLimits,
        MinimumDeltaBytes = SiblingDelta.MinimumBytes,
        MinimumFencingToken = (ulong)settings.MinimumFencingToken,
        PromiseCacheBytes = memory.PromiseCacheBytes / loops,
        LargeReadBytes = memory.LargeReadBytes / loops,
    };
}
