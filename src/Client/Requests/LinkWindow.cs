namespace AkkaKv.Protocol;

/// <summary>Limits the requests in flight on one link to what its node accepts. Further requests wait in the client.</summary>
/// <remarks>
/// Without this limit, a program with more concurrent callers than a slow cluster admits would use up its retries, and fail long before
/// its timeout. As in TCP, the window shrinks quickly at rejections, and grows slowly otherwise.
/// </remarks>
/// <param name="initial">The initial size, which is restored after an overload.</param>
/// <param name="largest">The largest size.</param>
internal sealed class LinkWindow(int initial, int largest)
{
    public const int Smallest = 128;

    /// <summary>An overload has ended after this long without a rejection.</summary>
    private const int OverloadMilliseconds = 10_000;

    private readonly int _initial = initial;
    private double _size = initial;

    /// <summary>The latest rejection of the current overload, if there is one.</summary>
    private Overloaded? _rejection;
    private long _rejectedAt;

    public bool Allows(int requestsInFlight) => requestsInFlight < _size;

    /// <summary>True if some of the requests in flight were sent while the window was larger.</summary>
    public bool IsExceededBy(int requestsInFlight) => requestsInFlight > Math.Ceiling(_size);

    /// <summary>Adapts the window to the response to a request.</summary>
    public void Adapt(ClientReply reply, int requestsInFlight, long now)
    {
        if (reply is Overloaded { IsForOneKey: false, Reason: not OverloadReason.Expired } rejection)
        {
            _size = Math.Max(Smallest, Math.Min(_size / 2, requestsInFlight));
            _rejection = rejection;
            _rejectedAt = now;
            return;
        }

        _size = Math.Min(_size + (16 / _size), largest);
        if (_rejection is null || now - _rejectedAt < OverloadMilliseconds) return;
        _size = Math.Max(_size, _initial);
        _rejection = null;
    }

    /// <summary>
    /// The failure for a waiting request that has only a quarter of its time left during an overload; otherwise null. If such requests were
    /// sent, a lasting overload would make all of them time out.
    /// </summary>
    public Overloaded? RejectionOf(PendingRequest request, long now) =>
        request.IsLate(now) && !request.IsUncertain && now - _rejectedAt < OverloadMilliseconds ? _rejection : null;
}
