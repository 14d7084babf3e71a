using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>Asks a node whether its data center can serve a client. The response is <see cref="DataCenterStatus"/>.</summary>
/// <param name="Source">The data center to which the client has been sending its writes.</param>
/// <param name="SentAt">The client's monotonic clock, in milliseconds.</param>
/// <param name="IsUrgent">True if requests are waiting for the data center to catch up, so the node should measure its lag again.</param>
internal sealed record DataCenterQuery(string Source, long SentAt, bool IsUrgent) : IProtocolMessage
{
    /// <summary>The data centers that took the client's writes before <see cref="Source"/>.</summary>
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
    /// <summary>The data center's number of replicas.</summary>
    public int Replicas { get; init; }

    /// <summary>A clause that names a member that holds back <see cref="CaughtUpThrough"/>; empty if there is none.</summary>
    public string Obstacle { get; init; } = "";
}
