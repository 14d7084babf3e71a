using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// Asks a node whether its data center can serve a client. The response is <see cref="DataCenterStatus"/>. Requires
/// <see cref="NodeFeature.Version040"/>.
/// </summary>
/// <param name="Source">The data center to which the client has been sending its writes.</param>
/// <param name="SentAt">The client's monotonic clock, in milliseconds.</param>
/// <param name="IsUrgent">True if requests are waiting for the data center to catch up, so the node should measure its lag again.</param>
internal sealed record DataCenterQuery(string Source, long SentAt, bool IsUrgent) : IProtocolMessage
{
    /// <summary>The data centers that took the client's writes before <see cref="Source"/>. Version 0.4.0 ignores them.</summary>
    public ImmutableArray<string> EarlierSources { get; init; } = [];
}

/// <summary>The response to <see cref="DataCenterQuery"/>.</summary>
/// <param name="DataCenter">The node's data center.</param>
/// <param name="IsServing">True if the node reaches enough local members for the default quorums.</param>
/// <param name="CaughtUpThrough">
/// A time on the client's clock. The reachable local members have every write that the sources acknowledged before it. Null if hints
/// are pending, or a member has not reported.
/// </param>
internal sealed record DataCenterStatus(string DataCenter, bool IsServing, long? CaughtUpThrough) : ClientReply
{
    /// <summary>
    /// Set if <see cref="CaughtUpThrough"/> ignores members of the source that are down. They have been down for at least this long, and
    /// may hold hints for earlier writes. Only version 0.4.0 sets it.
    /// </summary>
    public long? DowntimeMilliseconds { get; init; }

    /// <summary>The data center's number of replicas; 0 from version 0.4.0.</summary>
    public int Replicas { get; init; }

    /// <summary>A clause that names a member that holds back <see cref="CaughtUpThrough"/>; empty if there is none.</summary>
    public string Obstacle { get; init; } = "";
}
