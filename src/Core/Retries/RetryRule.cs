namespace AkkaKv.Protocol;

/// <summary>Decides whether a failed request is resent, and after which pause. Pure: the caller supplies time and randomness.</summary>
/// <remarks>
/// Every sender classifies failures in the same way. The rules differ in the classes that they retry, which depends on how long their
/// callers can wait. <see cref="WriteRetries"/> decides what is resent and reported, and <see cref="RetryBudget"/> counts the retries
/// after overload.
/// </remarks>
/// <param name="Retried">The classes of failures that are retried.</param>
/// <param name="Backoff">The pauses between attempts.</param>
internal sealed record RetryRule(FailureClass Retried, Backoff Backoff)
{
    private const FailureClass Brief = FailureClass.Transient | FailureClass.Overload;
    private const FailureClass Lasting = FailureClass.Outage | FailureClass.NoSpace;

    private static readonly Backoff OverBudgetBackoff = new(750, 750, Jitter: 2.0 / 3);

    /// <summary>
    /// For a client over the network. A timeout means that the request's deadline has passed. An outage is retried until several nodes
    /// have reported it, because one node may be cut off from the others.
    /// </summary>
    public static RetryRule Client { get; } = new(Brief | FailureClass.Outage, new Backoff(30, 750, Jitter: 2.0 / 3));

    /// <summary>For the client of an embedded node, which has no other node to ask about an outage.</summary>
    public static RetryRule Embedded { get; } = new(Brief | FailureClass.Timeout, new Backoff(25, 100))
    {
        ShortestAttemptMilliseconds = 50,
    };

    /// <summary>For Redis commands and the steps of transactions. Their windows bound the retries, so they need no budget.</summary>
    public static RetryRule Node { get; } = new(Brief | FailureClass.Timeout, new Backoff(4, 128, Jitter: 0));

    /// <summary>For listings and bulk writes, where one failure would abort a long-running job.</summary>
    public static RetryRule Job { get; } = new(Brief | Lasting | FailureClass.Timeout, new Backoff(150, 150, Jitter: 2.0 / 3))
    {
        ShortestAttemptMilliseconds = 100,
        HonorsRetryAfter = true,
    };

    /// <summary>For the write of an update whose outcome is unknown. Its client has already spread the attempts with jitter.</summary>
    public static RetryRule Update { get; } = new(Brief | FailureClass.Outage | FailureClass.Timeout, new Backoff(25, 200, Jitter: 0))
    {
        ShortestAttemptMilliseconds = 50,
    };

    /// <summary>For the persistence plugins, where a failure stops an actor. They resend an unresolvable write with a new ID.</summary>
    public static RetryRule Persistence { get; } =
        new(Brief | Lasting | FailureClass.Timeout | FailureClass.Unresolvable, new Backoff(20, 640))
        {
            ShortestAttemptMilliseconds = 640,
        };

    /// <summary>The time that must remain after a pause. An attempt that times out would hide the cause of the failure.</summary>
    public long ShortestAttemptMilliseconds { get; private init; }

    /// <summary>True to pause for about as long as an overloaded node asks, if that is longer than the backoff.</summary>
    public bool HonorsRetryAfter { get; private init; }

    public static FailureClass Classify(RequestFailure failure) => failure switch
    {
        { IsTransient: false } or { CauseCode: CauseCode.UnavailableReceipt } => FailureClass.Permanent,
        RequestTimeout { IsUnresolvable: true } => FailureClass.Unresolvable,
        RequestTimeout => FailureClass.Timeout,
        DiskFull => FailureClass.NoSpace,
        { IsOutage: true } => FailureClass.Outage,
        Overloaded { IsForOneKey: false } => FailureClass.Overload,
        _ => FailureClass.Transient,
    };

    public bool Retries(RequestFailure failure) => (Retried & Classify(failure)) != 0;

    /// <summary>The milliseconds until the next attempt; null if the failure is reported instead.</summary>
    /// <param name="failure">The failure of the latest attempt.</param>
    /// <param name="retries">The number of earlier retries.</param>
    /// <param name="leftMilliseconds">The time until the request's deadline.</param>
    /// <param name="random">A random number from 0 to 1.</param>
    public long? PauseAfter(RequestFailure failure, int retries, long leftMilliseconds, double random)
    {
        if (!Retries(failure)) return null;
        var pause = Backoff.Milliseconds(retries, random);
        if (HonorsRetryAfter && failure is Overloaded overloaded)
            pause = Math.Max(pause, (long)(overloaded.RetryAfter.TotalMilliseconds * (0.5 + random)));
        return leftMilliseconds - pause > ShortestAttemptMilliseconds ? pause : null;
    }

    /// <summary>Lengthens a pause for which the <see cref="RetryBudget"/> had no token, but leaves time for the attempt.</summary>
    public long PauseOverBudget(long pause, long leftMilliseconds, double random)
    {
        var longest = Math.Min(OverBudgetBackoff.LimitMilliseconds, (leftMilliseconds - ShortestAttemptMilliseconds) / 2);
        var backoff = OverBudgetBackoff with { LimitMilliseconds = longest };
        return Math.Max(pause, backoff.Milliseconds(retries: 0, random));
    }
}
