using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Detects pauses of this process, and rejects the lock requests that their senders may have abandoned during one.</summary>
/// <remarks>
/// A request's timeout counts from when the node reads it, which excludes its time in the socket buffer of a paused process. Granting or
/// renewing a lease for a sender that has given up would delay the next holder by a whole duration. A sender that is still waiting resends
/// the request. Thread-safe. Callers pass the time in monotonic milliseconds.
/// </remarks>
/// <param name="intervalMilliseconds">The time between two calls of <see cref="Tick"/>.</param>
internal sealed class PauseMonitor(long intervalMilliseconds)
{
    /// <summary>How long after a pause a request may still come from its backlog.</summary>
    public const long BacklogMilliseconds = 1_000;

    /// <summary>A tick that is less late than this does not indicate a pause.</summary>
    private const long ShortestPauseMilliseconds = 500;

    private static readonly NotReady Rejection = new("it was paused for so long that the request may have expired");

    private readonly Lock _gate = new();
    private long? _tickedAt;
    private long _pauseMilliseconds;
    private long _backlogEndsAt = long.MinValue;

    public void Tick(long now)
    {
        lock (_gate)
        {
            _pauseMilliseconds = RecentPause(now);
            if (PauseSinceTick(now) > 0) _backlogEndsAt = now + BacklogMilliseconds;
            _tickedAt = now;
        }
    }

    /// <summary>Returns a rejection if a request that has just been read may have expired during a pause; otherwise null.</summary>
    public RequestFailure? Validate(Acquire acquire, TimeSpan timeout, long now)
    {
        // A holder stops waiting for a renewal once its lease has expired, whatever the timeout.
        var patience = acquire.FencingToken != 0 && acquire.Duration < timeout ? acquire.Duration : timeout;
        lock (_gate)
        {
            var pause = RecentPause(now);
            return pause > 0 && pause >= patience.TotalMilliseconds ? Rejection : null;
        }
    }

    /// <summary>A request can be read before the first tick after a pause.</summary>
    private long RecentPause(long now) => Math.Max(PauseSinceTick(now), now < _backlogEndsAt ? _pauseMilliseconds : 0);

    private long PauseSinceTick(long now)
    {
        var gap = now - (_tickedAt ?? now);
        return gap >= intervalMilliseconds + ShortestPauseMilliseconds ? gap : 0;
    }
}
