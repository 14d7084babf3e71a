namespace AkkaKv.Protocol;

/// <summary>The I/O of a <see cref="ClientDispatcher"/>. No method blocks, throws, or calls back before it returns.</summary>
internal interface IClientPort
{
    /// <summary>The address for a direct connection to a ring member; null while it is unknown.</summary>
    string? AddressOf(ClientRingMember member);

    /// <summary>Starts to open a lane.</summary>
    void Hello(string address, LaneHello hello);

    /// <summary>Sends a frame or an acknowledgment on a lane. A frame is valid only during the call.</summary>
    void Send(LaneLink link, IProtocolMessage message);

    /// <summary>Starts a probe, which ends in <see cref="ClusterLinks.Probed"/> or <see cref="ClusterLinks.ProbeFailed"/>.</summary>
    void Probe(HttpLink link);

    /// <summary>Sends a batch, which ends in <see cref="ClientDispatcher.BatchEnded"/>.</summary>
    void Post(HttpLink link, IReadOnlyList<LaneItem> batch);

    /// <summary>Completes a request that the dispatcher has removed.</summary>
    void Complete(PendingRequest request, ClientReply reply);
}
