namespace AkkaKv.Protocol;

/// <summary>A way to send requests to the cluster: a <see cref="LaneLink"/> or an <see cref="HttpLink"/>.</summary>
internal abstract class NodeLink(string address, LinkWindow window)
{
    /// <summary>host:port, or a URL without credentials.</summary>
    public string Address { get; } = address;

    /// <summary>The host and port for traces; null if a node has advertised an invalid address.</summary>
    public Uri? Peer { get; } = Uri.TryCreate(IsUrl(address) ? address : $"tcp://{address}", UriKind.Absolute, out var uri) ? uri : null;

    /// <summary>The data center that the ring or the node has named; null if neither has.</summary>
    public string? DataCenter { get; set; }

    public DataCenterPoll Poll => field ??= new DataCenterPoll(this);

    /// <summary>Requests that wait until this link has capacity.</summary>
    public Queue<PendingRequest> Waiting { get; } = new();

    public LinkWindow Window => window;

    public RateBackoff RateBackoff { get; } = new();

    public SlowStart SlowStart { get; } = new();

    public int RequestsInFlight { get; set; }

    public long LastReceivedAt { get; set; }

    /// <summary>Unlike <see cref="LastReceivedAt"/>, this does not advance when an idle link starts to wait.</summary>
    public long LastResponseAt { get; private set; } = long.MinValue;

    /// <summary>After a rejection or failure, other links are preferred until this time.</summary>
    public long AvoidUntil { get; set; }

    /// <summary>After a hedge has overtaken a request, other links are preferred until this time, or until anything arrives.</summary>
    public long LagsUntil { get; set; }

    public Responsiveness Responsiveness { get; set; }

    /// <summary>True while the node has stopped responding and others have not (<see cref="SilenceDetector{TNode}"/>).</summary>
    public bool IsSilent => Responsiveness == Responsiveness.Silent;

    /// <summary>True much sooner than <see cref="IsSilent"/>, and for at least as long.</summary>
    public bool IsStalled => Responsiveness != Responsiveness.Responsive;

    /// <summary>The latest failure, as a clause for error messages.</summary>
    public string? Error { get; set; }

    public abstract bool IsOpen { get; }

    public static bool IsUrl(string address) => address.Contains("://", StringComparison.Ordinal);

    /// <summary>The <see cref="Error"/> for a node below <see cref="ClusterVersions.Minimum"/>.</summary>
    public static string UnsupportedRelease(string address) =>
        $"{address} runs a release before {ClusterVersions.NameOf(ClusterVersions.Minimum)}, which this client does not support "
        + "(upgrade the nodes, or use the client of their release)";

    public virtual void OnReceived(long now)
    {
        LastReceivedAt = now;
        LastResponseAt = now;
        LagsUntil = 0;
    }

    /// <summary>Queues a request for the next <see cref="Flush"/>; false if the link is closed or full.</summary>
    public abstract bool TryEnqueue(ulong number, MessageKind kind, byte[] body, long deadline, long now);

    /// <summary>Sends as many queued requests as flow control allows.</summary>
    public abstract void Flush(IClientPort port, long ringEpoch, long now);
}
