namespace AkkaKv.Protocol;

/// <summary>Limits the requests in flight on one link to what its node accepts. Further requests wait in the client.</summary>
/// <remarks>
/// Without this limit, a program with more concurrent callers than a slow cluster admits would use up its retries, and fail long before
/// its timeout. As in TCP, the window halves at a rejection, and grows slowly otherwise.
/// </remarks>
/// <param name="size">The initial size.</param>
/// <param name="largest">The largest size.</param>
internal sealed class LinkWindow(double size, double largest)
{
    public const int Smallest = 128;

    /// <summary>How long after a rejection overload is still taken to be the reason why requests wait.</summary>
    private const int RecentMilliseconds = 10_000;

    private Overloaded? _rejection;
    private long _rejectedAt;

    public bool Allows(int requestsInFlight) => requestsInFlight < size;

    /// <summary>Adapts the window to a response. The rejection of a hot key says nothing about the others.</summary>
    public void Adapt(ClientReply reply, int requestsInFlight, long now)
    {
        if (reply is not Overloaded rejection)
        {
            size = Math.Min(size + (16 / size), largest);
        }
        else if (!rejection.IsForOneKey)
        {
            size = Math.Max(Smallest, Math.Min(size / 2, requestsInFlight));
            _rejection = rejection;
            _rejectedAt = now;
        }
    }

    /// <summary>
    /// The failure for a waiting request that has only a quarter of its time left during an overload; otherwise null. If such requests were
    /// sent, a lasting overload would make all of them time out.
    /// </summary>
    public Overloaded? RejectionOf(PendingRequest request, long now)
    {
        var isOverloaded = _rejection is not null && now - _rejectedAt < RecentMilliseconds;
        var isLate = 4 * (request.Deadline - now) < request.Deadline - request.TakenAt;
        return isOverloaded && isLate && !request.IsUncertain ? _rejection : null;
    }
}
