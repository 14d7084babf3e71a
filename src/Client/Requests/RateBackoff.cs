namespace AkkaKv.Protocol;

/// <summary>Slows one link down after its node has responded with <see cref="RateLimited"/>.</summary>
/// <remarks>
/// The link pauses, and then starts slowly, with the rejected requests first. If each request backed off by itself, new requests would
/// overtake it until its deadline.
/// </remarks>
internal sealed class RateBackoff
{
    private const int ShortestPauseMilliseconds = 50;

    /// <summary>The limit may be lifted meanwhile.</summary>
    private const int LongestPauseMilliseconds = 1_000;

    /// <summary>How long after a pause the limit is still taken to be the reason why requests wait.</summary>
    private const int RecentMilliseconds = 1_000;
    private const int InitialWindow = 8;

    private long _pausedUntil = long.MinValue / 2;
    private long _window = int.MaxValue;
    private RateLimited? _latest;

    /// <summary>The rejected requests, oldest first.</summary>
    public Queue<PendingRequest> Rejected { get; } = new();

    public bool Allows(int requestsInFlight, long now) => now >= _pausedUntil && requestsInFlight < _window;

    public RateLimited? RecentRejection(long now) => now - _pausedUntil < RecentMilliseconds ? _latest : null;

    public void OnRejected(RateLimited rejection, long now)
    {
        _pausedUntil = now + (long)Math.Clamp(rejection.RetryAfter.TotalMilliseconds, ShortestPauseMilliseconds, LongestPauseMilliseconds);
        _window = InitialWindow;
        _latest = rejection;
    }

    public void OnServed() => _window++;
}
