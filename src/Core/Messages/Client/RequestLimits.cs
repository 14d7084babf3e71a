namespace AkkaKv.Protocol;

/// <summary>Request limits that do not depend on the cluster's topology.</summary>
internal static class RequestLimits
{
    /// <summary>The default of <c>akkakv.limits.value-bytes</c>.</summary>
    public const int DefaultValueBytes = 1024 * 1024;

    /// <summary>Longer than any resume token that a node issues.</summary>
    private const int MaximumResumeTokenLength = 8 * 1024;

    /// <summary>About 100 years. A longer TTL is equivalent to none.</summary>
    public static readonly TimeSpan MaximumTimeToLive = TimeSpan.FromDays(36_500);

    private static readonly TimeSpan ShortestLease = TimeSpan.FromMilliseconds(100);

    /// <summary>Bounds how long an abandoned lease blocks other callers.</summary>
    private static readonly TimeSpan LongestLease = TimeSpan.FromDays(1);

    /// <summary>The longest time that a request may take.</summary>
    public static TimeSpan MaximumTimeout { get; } = TimeSpan.FromSeconds(60);

    /// <summary>The size limit of values, for an error. The setting cannot raise it, so it is named only if it has lowered it.</summary>
    public static string DescribeValueLimit(long limitBytes) => limitBytes < DefaultValueBytes
        ? FormattableString.Invariant($"{limitBytes} bytes, set by akkakv.limits.value-bytes")
        : FormattableString.Invariant($"{limitBytes} bytes");

    /// <summary>Returns the failure for a request that exceeds a limit, or null.</summary>
    public static RequestFailure? Validate(IProtocolMessage request, int valueBytesLimit) => request switch
    {
        ClientRequest { Key.Length: < 1 or > KeyLimits.MaximumBytes } client => new KeyTooLarge(client.Key.Length, KeyLimits.MaximumBytes),
        IClientRequest and not MultiRequest and { Timeout: { } timeout }
            when timeout < TimeSpan.FromMilliseconds(1) || timeout > MaximumTimeout => new BadRequest(
                FormattableString.Invariant($"The timeout must be from 1 to {MaximumTimeout.TotalMilliseconds:0} milliseconds.")),
        Put put when put.Value.Length > valueBytesLimit => new ValueTooLarge(put.Value.Length, valueBytesLimit),
        Put { ContentType.Length: > ContentTypeLimits.MaximumLength } =>
            new BadRequest($"The content type is longer than {ContentTypeLimits.MaximumLength} characters."),
        Put put when !ContentTypeLimits.IsCarriedByHttp(put.ContentType) =>
            new BadRequest("The content type must be ASCII without control characters, because it is returned in an HTTP header."),
        Put put when MergeableTypes.IsState(put.Value.Span, put.ContentType) => MergeableLimits.StatePut,
        WriteRequest write when TimeToLiveOf(write) is { } time && (time < TimeSpan.FromMilliseconds(1) || time > MaximumTimeToLive) =>
            new BadRequest($"The time to live must be from 1 millisecond to {MaximumTimeToLive.TotalDays:0} days."),
        Put { ExpiresAtUnixMilliseconds: { } end } put
            when put.TimeToLive is null || end < 0 || end > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds() =>
            new BadRequest("The expiry time must come from an earlier response, and the request must also set a time to live."),
        MergeableUpdate update => MergeableLimits.Validate(update, valueBytesLimit),
        Acquire { Duration: var duration } when duration < ShortestLease || duration > LongestLease =>
            new BadRequest("The lease duration must be from 100 milliseconds to 1 day."),
        Acquire { Name.Length: > ContentTypeLimits.MaximumLength } =>
            new BadRequest($"The lease holder's name is longer than {ContentTypeLimits.MaximumLength} characters."),
        Scan { Prefix.Length: > KeyLimits.MaximumBytes } scan => new KeyTooLarge(scan.Prefix.Length, KeyLimits.MaximumBytes),
        Scan { Limit: < 1 or > 1000 } => new BadRequest("The scan limit must be from 1 to 1,000."),
        ListKeys { Prefix.Length: > KeyLimits.MaximumBytes } list => new KeyTooLarge(list.Prefix.Length, KeyLimits.MaximumBytes),
        ListKeys list when Math.Max(list.From.Length, list.Until.Length) is > KeyBounds.MaximumBoundBytes and var bytes =>
            new KeyTooLarge(bytes, KeyLimits.MaximumBytes),
        ListKeys { Limit: < 1 or > ListKeys.MaximumLimit } => new BadRequest("The page limit must be from 1 to 1,000."),
        ListKeys list => list.ValidateBounds(),
        QueryIndex query => query.Validate(),
        WatchKeys { Key.Length: > KeyLimits.MaximumBytes } or WatchKeys { Key.IsEmpty: true, IsPrefix: false } =>
            new KeyTooLarge(((WatchKeys)request).Key.Length, KeyLimits.MaximumBytes),
        WatchKeys { ResumeToken.Length: > MaximumResumeTokenLength } =>
            new BadRequest("The resume token is too long. Use a token from an earlier watch of the same key or prefix."),
        _ => null,
    };

    /// <summary>Returns the failure for a request whose consistency level no key can meet, or null.</summary>
    /// <param name="request">The request.</param>
    /// <param name="replicas">The replication factor in the coordinator's data center.</param>
    /// <param name="dataCenter">The name of that data center; empty if the cluster has only one.</param>
    public static RequestFailure? ValidateLevel(IProtocolMessage request, int replicas, string dataCenter) => request switch
    {
        WriteRequest write => ValidateLevel("w", write.W, replicas, dataCenter),
        Get get => ValidateLevel("r", get.R, replicas, dataCenter),
        IOrderedListing list => ValidateLevel("r", list.R, replicas, dataCenter),
        _ => null,
    };

    private static BadRequest? ValidateLevel(string name, Consistency level, int replicas, string dataCenter)
    {
        if (!level.IsKnown) return new BadRequest($"{name} is {level}, which this release does not support. Use {Consistency.Choices}.");
        if (level.Code <= replicas) return null;
        var where = dataCenter.Length == 0 ? "" : $" in data center {dataCenter}";
        return new BadRequest($"{name} is {level}, but the replication factor{where} is {replicas}. Use a lower value.");
    }

    private static TimeSpan? TimeToLiveOf(WriteRequest write) => write switch
    {
        Put put => put.TimeToLive,
        Add add => add.TimeToLive,
        MergeableUpdate update => update.TimeToLive,
        _ => null,
    };
}
