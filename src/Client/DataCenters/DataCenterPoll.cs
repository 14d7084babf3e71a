using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>Sends the <see cref="DataCenterQuery"/> of one link, and keeps the latest response.</summary>
internal sealed class DataCenterPoll(NodeLink link)
{
    public const ulong QueryNumber = ClusterLinks.RingQueryNumber - 1;

    private const long TimeoutMilliseconds = 1_000;

    private long _sentAt = long.MinValue / 2;
    private DataCenterStatus? _status;

    /// <summary>See <see cref="DataCenterStatus"/>. True until the node reports otherwise.</summary>
    public bool IsServing { get; private set; } = true;

    /// <inheritdoc cref="DataCenterStatus.Replicas"/>
    public int Replicas => _status?.Replicas ?? 0;

    /// <inheritdoc cref="DataCenterStatus.Obstacle"/>
    public string Obstacle => _status?.Obstacle ?? "";

    /// <inheritdoc cref="DataCenterStatus.CaughtUpThrough"/>
    public long? CaughtUpThrough => _status?.CaughtUpThrough;

    public void SendIfDue(string source, ImmutableArray<string> earlierSources, bool isUrgent, long intervalMilliseconds, long now)
    {
        if (!link.IsOpen || now - _sentAt < intervalMilliseconds) return;
        var body = ProtocolCodec.Encode(new DataCenterQuery(source, now, isUrgent) { EarlierSources = earlierSources });
        if (link.TryEnqueue(QueryNumber, MessageKind.DataCenterQuery, body, now + TimeoutMilliseconds, now)) _sentAt = now;
    }

    public void Received(ClientReply reply)
    {
        if (reply is NotReady) IsServing = false;
        if (reply is not DataCenterStatus status) return;
        IsServing = status.IsServing;
        _status = status;

        // A load balancer that spans data centers belongs to none of them.
        if (link is HttpLink && status.DataCenter != link.DataCenter) link.DataCenter = null;
    }
}
