namespace AkkaKv.Protocol;

/// <summary>The state of one HTTP endpoint: its health, and the requests that wait for a batch.</summary>
/// <remarks>
/// A successful probe opens the link. It takes several consecutive failures to close it, because the endpoint may be a load balancer
/// with one dead backend. Closing does not affect batches in flight: each succeeds or fails by itself.
/// </remarks>
internal sealed class HttpLink(string address) : NodeLink(address, new LinkWindow(2 * LinkWindow.Smallest, LargestWindow))
{
    public const int MaximumBatches = 64;

    /// <summary>During an outage, the longest time that a request waits for a probe to find that the cluster is back.</summary>
    private const int RecheckMilliseconds = 400;

    /// <summary>A lane also gets backpressure from its acknowledgments; HTTP has only the window.</summary>
    private const int LargestWindow = 1024;
    private const int FailureThreshold = 3;

    private static readonly Backoff ProbeBackoff = new(50, 2000);

    private readonly List<LaneItem> _batch = [];
    private readonly Queue<LaneItem[]> _sealed = new();

    /// <summary>Starts well below the default body limit of nginx. A larger request travels alone.</summary>
    private int _batchLimitBytes = 256 * 1024;
    private int _batchBytes;
    private int _batchesInFlight;
    private int _failures;
    private long _probedAt = long.MinValue / 2;
    private bool _isProbing;
    private bool _isOpen;

    public override bool IsOpen => _isOpen;

    /// <inheritdoc cref="EndpointInfo.HasMajorityWrites"/>
    public bool HasMajorityWrites { get; set; }

    public bool IsBusy => _batchesInFlight > 0;

    public bool IsDown => _failures >= FailureThreshold;

    public override bool TryEnqueue(ulong number, MessageKind kind, byte[] body, long deadline, long now)
    {
        var bytes = BatchFormat.HeaderBytes + body.Length;
        if (_batch.Count == BatchFormat.MaximumItems || _batchBytes + bytes > _batchLimitBytes) Seal();
        if (!_isOpen || _batchesInFlight + _sealed.Count >= MaximumBatches) return false;
        var longest = kind == MessageKind.Transact ? TransactionLimits.LongestRun : RequestLimits.MaximumTimeout;
        var remaining = Math.Clamp(deadline - now, 1, longest.TotalMilliseconds);
        _batch.Add(new LaneItem(number, kind, TimeSpan.FromMilliseconds(remaining), body));
        _batchBytes += bytes;
        return true;
    }

    public override void Flush(IClientPort port, long ringEpoch, long now)
    {
        Seal();
        while (_sealed.TryDequeue(out var batch))
        {
            if (_batchesInFlight++ == 0) LastReceivedAt = now;
            port.Post(this, batch);
        }
    }

    public void EndBatch(IReadOnlyList<LaneItem> batch, BatchResult result)
    {
        _batchesInFlight--;
        if (result is BatchResult.Failed failed) Fail(failed.Reason);
        else _failures = 0;
        if (result is BatchResult.TooLarge && batch.Count > 1)
            _batchLimitBytes = Math.Min(_batchLimitBytes, batch.Sum(item => BatchFormat.HeaderBytes + item.Body.Length) / 2);
    }

    /// <summary>Starts a probe if one is due. Probes back off, unless requests are waiting for a connection.</summary>
    public bool TryBeginProbe(long now, bool isUrgent)
    {
        if (_isOpen || _isProbing || now - _probedAt < ProbeBackoff.Milliseconds(isUrgent ? 0 : _failures)) return false;
        (_isProbing, _probedAt) = (true, now);
        return true;
    }

    public void ProbeSucceeded(long now) => (_isProbing, _isOpen, _failures, Error, LastReceivedAt) = (false, true, 0, null, now);

    public void ProbeFailed(string reason)
    {
        _isProbing = false;
        Fail(reason);
    }

    public void Close() => _isOpen = false;

    /// <summary>True if the endpoint is down, and a request that arrived at the given time has had its chance of a new probe.</summary>
    public bool IsStillDown(long since, long now) => (IsDown || (_failures > 0 && IsProbeOverdue(now)))
        && (now - since > RecheckMilliseconds || IsProbeOverdue(now) || (!_isProbing && _probedAt >= since));

    private bool IsProbeOverdue(long now) => _isProbing && now - _probedAt > RecheckMilliseconds;

    private void Fail(string reason) => (Error, _failures) = (reason, Math.Min(_failures, int.MaxValue - 1) + 1);

    private void Seal()
    {
        if (_batch.Count == 0) return;
        _sealed.Enqueue([.. _batch]);
        _batch.Clear();
        _batchBytes = 0;
    }
}
