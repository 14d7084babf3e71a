using Microsoft.Extensions.Logging;

namespace AkkaKv.Protocol;

/// <summary>The log messages of a client.</summary>
internal static partial class ClientLog
{
    [LoggerMessage(Level = LogLevel.Warning, Message = "The endpoint {Address} cannot be reached: {Reason}")]
    public static partial void EndpointUnreachable(ILogger log, string address, string reason);

    [LoggerMessage(Level = LogLevel.Information, Message = "No direct connection to {Address}; requests use other routes: {Reason}")]
    public static partial void LaneUnreachable(ILogger log, string address, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "A watch has not started yet, and keeps trying: {Reason}")]
    public static partial void WatchWaits(ILogger log, string reason);

    [LoggerMessage(Level = LogLevel.Debug, Message = "A write is hedged, because {Address} has not answered it for {Milliseconds} ms")]
    public static partial void WriteHedged(ILogger log, string address, long milliseconds);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "Data center {Source} is unavailable. Failed over to {Target}, which may lack recent writes")]
    public static partial void FailedOver(ILogger log, string source, string target);

    [LoggerMessage(Level = LogLevel.Error, Message = "The client cannot use its home, because {Problem}")]
    public static partial void UnknownDataCenter(ILogger log, string problem);

    [LoggerMessage(Level = LogLevel.Information, Message = "Failed back to data center {Home}")]
    public static partial void FailedBack(ILogger log, string home);

    [LoggerMessage(Level = LogLevel.Information, Message = "Moved from data center {Source} to {Target}, which has more replicas")]
    public static partial void MovedToLargerDataCenter(ILogger log, string source, string target);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The client stays in data center {Current}, because {Reason}")]
    public static partial void Stays(ILogger log, string current, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The sliding expiration of a cache entry could not be extended: {Reason}")]
    public static partial void CacheEntryNotExtended(ILogger log, string reason);
}
