using Microsoft.Extensions.Logging;

namespace AkkaKv.Protocol;

internal static partial class FeedLog
{
    [LoggerMessage(LogLevel.Information, "The consumer '{Consumer}' has taken over range {Range}.")]
    public static partial void RangeAcquired(this ILogger logger, string consumer, int range);

    [LoggerMessage(LogLevel.Warning, "The consumer '{Consumer}' has lost the lock of range {Range}.")]
    public static partial void RangeLost(this ILogger logger, string consumer, int range);

    [LoggerMessage(LogLevel.Warning, "The consumer '{Consumer}' cannot reach the lock of range {Range}, and continues without it.")]
    public static partial void RangeContinues(this ILogger logger, string consumer, int range);

    [LoggerMessage(LogLevel.Warning, "The consumer '{Consumer}' cannot reach its state in the cluster, and will retry: {Cause}")]
    public static partial void ConsumerWaits(this ILogger logger, string consumer, string cause);

    [LoggerMessage(
        LogLevel.Error, "The consumer '{Consumer}' needs the read right to the prefix '{Prefix}', and the write right to '{StatePrefix}'.")]
    public static partial void RightsMissing(this ILogger logger, string consumer, string prefix, string statePrefix);

    [LoggerMessage(LogLevel.Error, "The handler of the consumer '{Consumer}' has failed for range {Range}. The batch will be retried.")]
    public static partial void HandlerFailed(this ILogger logger, Exception error, string consumer, int range);

    [LoggerMessage(
        LogLevel.Warning,
        "The handler of the consumer '{Consumer}' has not returned for {Seconds} s, so range {Range} is stalled. "
        + "Pass its cancellation token to its calls, and give them a timeout.")]
    public static partial void HandlerStalled(this ILogger logger, string consumer, long seconds, int range);

    [LoggerMessage(
        LogLevel.Warning,
        "The consumer '{Consumer}' stops without waiting for range {Range}, which stays locked until its handler or this process ends.")]
    public static partial void RangeAbandoned(this ILogger logger, string consumer, int range);

    [LoggerMessage(LogLevel.Warning, "The consumer '{Consumer}' may have missed changes in range {Range} ({Reason}), and lists it again.")]
    public static partial void RangeReset(this ILogger logger, string consumer, int range, string reason);
}
