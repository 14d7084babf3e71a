namespace AkkaKv.Protocol;

/// <summary>An attempt at a slow or silent node, which a hedge has replaced. The request returns to it if the hedge is rejected.</summary>
/// <param name="Number">The number that the node's response carries.</param>
internal abstract record HedgedAttempt(ulong Number)
{
    /// <summary>The node's response, if it arrived while the hedge was in flight.</summary>
    public IProtocolMessage? Response { get; set; }
}

/// <summary>The state of a request that <see cref="HedgedAttempts{TRequest, TAttempt}"/> reads and changes.</summary>
/// <typeparam name="TAttempt">What the sender needs to return to an attempt.</typeparam>
internal interface IHedgeableRequest<TAttempt>
    where TAttempt : HedgedAttempt
{
    /// <summary>The attempt that a hedge has replaced, for as long as no other attempt can have taken effect.</summary>
    TAttempt? Hedged { get; set; }

    /// <summary>True if a node may have executed the write without responding.</summary>
    bool IsUncertain { get; set; }

    bool IsWrite { get; }

    /// <summary>True for a write that has an ID without the retry flag.</summary>
    bool IsFirstAttempt { get; }

    /// <summary>True if the key recognizes every attempt of a write, as a strong key does.</summary>
    bool IsDeduplicated { get; }

    /// <summary>True for a response to a get that no other node could improve on.</summary>
    bool IsReadResult(IProtocolMessage response);

    void MarkAsRetry();

    TAttempt SaveAttempt();

    /// <summary>Restores the request as it was sent in an attempt, including its retry flag.</summary>
    void Restore(TAttempt attempt);
}

/// <summary>Tracks the attempts that a sender has left running, and keeps them from replacing later writes.</summary>
/// <remarks>
/// <para>A node may run an abandoned attempt after the caller has moved on. That is harmless only if a retry was acknowledged, because an
/// ordinary key remembers retries but not first attempts. Routers and clients therefore follow the same rules:</para>
/// <list type="number">
/// <item>A write is resent as a retry once an attempt has been abandoned, and its outcome is then uncertain.</item>
/// <item>A retry is not hedged, because that would leave it behind.</item>
/// <item>A hedged write gets the hedge's response, even if the first one arrives sooner. A read's first result wins.</item>
/// <item>If the hedge had no effect, the request returns to the first attempt, whose outcome is then certain.</item>
/// </list>
/// <para>The sender decides when to hedge and where. Pure and not thread-safe; each request in flight has at most one entry.</para>
/// </remarks>
/// <typeparam name="TRequest">A request in flight.</typeparam>
/// <typeparam name="TAttempt">What the sender needs to return to an attempt.</typeparam>
internal sealed class HedgedAttempts<TRequest, TAttempt>
    where TRequest : class, IHedgeableRequest<TAttempt>
    where TAttempt : HedgedAttempt
{
    private readonly Dictionary<ulong, TRequest> _byNumber = [];

    /// <summary>Leaves the current attempt running, and prepares the request for the next node.</summary>
    public void Hedge(TRequest request)
    {
        Invariant.Assert(HedgedAttempts.CanHedge(request));
        var attempt = request.IsUncertain ? null : request.SaveAttempt();
        Forget(request);
        Abandon(request);
        if (attempt is null) return;
        request.Hedged = attempt;
        _byNumber.Add(attempt.Number, request);
    }

    /// <summary>Stops waiting for the current attempt, which may still take effect.</summary>
    public void Abandon(TRequest request)
    {
        if (!request.IsWrite) return;
        Forget(request);
        if (!request.IsUncertain) request.MarkAsRetry();
        request.IsUncertain = true;
    }

    /// <summary>The request whose hedged attempt has this number, if any.</summary>
    public TRequest? Find(ulong number) => _byNumber.GetValueOrDefault(number);

    /// <summary>Keeps the response to a hedged attempt. Returns its request if the response decides it without the hedge.</summary>
    public TRequest? OnResponse(ulong number, IProtocolMessage response)
    {
        if (!_byNumber.TryGetValue(number, out var request)) return null;
        request.Hedged!.Response = response;
        return request.IsReadResult(response) ? request : null;
    }

    /// <summary>Returns a request to its hedged attempt. The sender then handles that attempt's response, or waits for it.</summary>
    /// <remarks>No attempt since the hedge may have had any effect.</remarks>
    public TAttempt Withdraw(TRequest request)
    {
        var attempt = request.Hedged;
        Invariant.Assert(attempt is not null);
        Forget(request);
        request.Restore(attempt);
        request.IsUncertain = false;
        return attempt;
    }

    /// <summary>Gives up the return to a hedged attempt, because the request has ended or the response cannot arrive.</summary>
    public void Forget(TRequest request)
    {
        if (request.Hedged is { } attempt) _byNumber.Remove(attempt.Number);
        request.Hedged = null;
    }

    /// <summary>Forgets the attempts at a node whose connection was lost.</summary>
    public void ForgetAll(Func<TAttempt, bool> isLost)
    {
        foreach (var request in _byNumber.Values.Where(request => isLost(request.Hedged!)).ToList()) Forget(request);
    }
}

/// <summary>The rules of <see cref="HedgedAttempts{TRequest, TAttempt}"/> that depend on the request alone.</summary>
internal static class HedgedAttempts
{
    public static bool CanHedge<TAttempt>(IHedgeableRequest<TAttempt> request)
        where TAttempt : HedgedAttempt => !request.IsWrite || request.IsDeduplicated || request.IsFirstAttempt;

    /// <summary>True if a write's hedge has failed without effect, so that the hedged attempt alone decides the outcome.</summary>
    public static bool IsRejectedHedge<TAttempt>(IHedgeableRequest<TAttempt> request, RequestFailure failure)
        where TAttempt : HedgedAttempt =>
        request is { IsUncertain: true, Hedged: not null }
        && failure is { Outcome: AttemptOutcome.NotApplied } or { CauseCode: CauseCode.LaterWrite };
}
