namespace AkkaKv.Protocol;

/// <summary>Waits between the attempts of one request, as its <see cref="RetryRule"/> decides. The caller sends the attempts.</summary>
/// <param name="rule">The rule.</param>
/// <param name="time">The clock.</param>
/// <param name="start">The timestamp from which the request's timeout runs.</param>
internal sealed class RetryLoop(RetryRule rule, TimeProvider time, long start)
{
    private static readonly TimeSpan ShortestTimeout = TimeSpan.FromMilliseconds(1);

    private int _retries;

    public RetryLoop(RetryRule rule, TimeProvider time)
        : this(rule, time, time.GetTimestamp())
    {
    }

    /// <summary>Returns a random number from 0 to 1.</summary>
    public Func<double> Chance { get; init; } = static () => Random.Shared.NextDouble();

    /// <summary>
    /// Null for no limit. Retries beyond the budget are slowed down instead of dropped: the caller has no queue, so a burst of requests
    /// that the node can serve within their timeout waits here.
    /// </summary>
    public RetryBudget? Budget { get; init; }

    /// <summary>The timeout of an attempt that starts now.</summary>
    public TimeSpan Left(TimeSpan timeout)
    {
        var left = timeout - time.GetElapsedTime(start);
        return left > ShortestTimeout ? left : ShortestTimeout;
    }

    /// <summary>Waits until the next attempt is due. Returns false if there is none, and the reply is the request's last.</summary>
    /// <param name="reply">The reply to the latest attempt.</param>
    /// <param name="timeout">The time limit of all attempts together.</param>
    /// <param name="cancellationToken">Stops the wait.</param>
    public async ValueTask<bool> TryWaitAsync(ClientReply reply, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (reply is not RequestFailure failure)
        {
            Budget?.OnSucceeded();
            return false;
        }

        if (PauseAfter(failure, (long)Left(timeout).TotalMilliseconds) is not { } pause) return false;
        _retries++;
        await Task.Delay(TimeSpan.FromMilliseconds(pause), time, cancellationToken).ConfigureAwait(false);
        return time.GetElapsedTime(start) < timeout;
    }

    private long? PauseAfter(RequestFailure failure, long leftMilliseconds)
    {
        if (!rule.Retries(failure)) return null;
        var random = Chance();
        if (rule.PauseAfter(failure, _retries, leftMilliseconds, random) is not { } pause) return null;
        if (Budget is null || RetryRule.Classify(failure) != FailureClass.Overload) return pause;

        var now = (long)time.GetElapsedTime(0).TotalMilliseconds;
        return Budget.TryTake(now) ? pause : rule.PauseOverBudget(pause, leftMilliseconds, random);
    }
}
