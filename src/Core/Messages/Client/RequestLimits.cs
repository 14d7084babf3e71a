namespace AkkaKv.Protocol;

/// <summary>The limits of requests that hold whatever the cluster looks like.</summary>
internal static class RequestLimits
{
    /// <summary>Most bytes of a value, unless a node is set otherwise (<c>akkakv.limits.value-bytes</c>).</summary>
    public const int DefaultValueBytes = 1024 * 1024;

    /// <summary>About a hundred years: a longer time is as good as none.</summary>
    private static readonly TimeSpan MaximumTimeToLive = TimeSpan.FromDays(36_500);

    private static readonly TimeSpan LeastLease = TimeSpan.FromMilliseconds(100);

    /// <summary>A lease that is not released keeps everybody else away for so long.</summary>
    private static readonly TimeSpan LongestLease = TimeSpan.FromDays(1);

    /// <summary>The longest time that a request may take.</summary>
    public static TimeSpan MaximumTimeout { get; } = TimeSpan.FromSeconds(60);

    /// <summary>What to answer if a request breaks a limit, else null.</summary>
    public static RequestFailure? Validate(IProtocolMessage request, int valueBytesLimit) => request switch
    {
        ClientRequest { Key.Length: < 1 or > KeyLimits.MaximumBytes } client => new KeyTooLarge(client.Key.Length, KeyLimits.MaximumBytes),
        IClientRequest and not MultiRequest and { Timeout: { } timeout } when timeout < TimeSpan.FromMilliseconds(1) || timeout > MaximumTimeout =>
            new BadRequest(FormattableString.Invariant($"The timeout must be from 1 to {MaximumTimeout.TotalMilliseconds:0} milliseconds.")),
        Put put when put.Value.Length > valueBytesLimit => new ValueTooLarge(put.Value.Length, valueBytesLimit),
        Put { ContentType.Length: > ContentTypeLimits.MaximumLength } =>
            new BadRequest($"The content type is longer than {ContentTypeLimits.MaximumLength} characters."),
        Put put when !ContentTypeLimits.IsCarriedByHttp(put.ContentType) =>
            new BadRequest("The content type must be ASCII without control characters: it is given back in an HTTP header."),
        Put or Add when TimeToLiveOf(request) is { } time && (time < TimeSpan.FromMilliseconds(1) || time > MaximumTimeToLive) =>
            new BadRequest($"The time to live must be from 1 millisecond to {MaximumTimeToLive.TotalDays:0} days."),
        Put { ExpiresAtUnixMilliseconds: { } end } put when put.TimeToLive is null || end < 0 || end > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds() =>
            new BadRequest("The moment of expiry must be one that an answer named, and come with a time to live."),
        Acquire { Duration: var duration } when duration < LeastLease || duration > LongestLease =>
            new BadRequest("A lease must last from 100 milliseconds to a day."),
        Acquire { Name.Length: > ContentTypeLimits.MaximumLength } =>
            new BadRequest($"The name of the lease's holder is longer than {ContentTypeLimits.MaximumLength} characters."),
        Scan { Prefix.Length: > KeyLimits.MaximumBytes } scan => new KeyTooLarge(scan.Prefix.Length, KeyLimits.MaximumBytes),
        Scan { Limit: < 1 or > 1000 } => new BadRequest("The limit of a scan is 1 to 1,000."),
        _ => null,
    };

    private static TimeSpan? TimeToLiveOf(IProtocolMessage request) => (request as Put)?.TimeToLive ?? (request as Add)?.TimeToLive;
}
