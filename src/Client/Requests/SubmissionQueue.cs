namespace AkkaKv.Protocol;

/// <summary>Passes requests from the callers' threads to the client's loop, with one wake-up for as many of them as possible.</summary>
/// <remarks>
/// A lock-free stack, linked through <see cref="PendingRequest.Next"/>. Only the request that finds it empty wakes the loop. Each side
/// writes with an interlocked operation before it reads the other side's field, so a wake-up is never lost. The caller bounds the size.
/// </remarks>
/// <param name="wake">Makes the loop call <see cref="TakeAll"/>.</param>
internal sealed class SubmissionQueue(Action wake)
{
    private PendingRequest? _newest;
    private int _holds;

    public void Add(PendingRequest request)
    {
        PendingRequest? previous;
        do request.Next = previous = Volatile.Read(ref _newest);
        while (Interlocked.CompareExchange(ref _newest, request, previous) != previous);
        if (previous is null && Volatile.Read(ref _holds) == 0) wake();
    }

    /// <summary>Defers wake-ups until <see cref="Release"/>, because more requests are about to follow.</summary>
    public void Hold() => Interlocked.Increment(ref _holds);

    public void Release()
    {
        Interlocked.Decrement(ref _holds);
        if (Volatile.Read(ref _newest) is not null) wake();
    }

    /// <summary>Removes all requests, and passes them to an action in the order in which they were added.</summary>
    public void TakeAll<TState>(TState state, Action<PendingRequest, TState> take)
    {
        PendingRequest? oldest = null;
        for (var request = Interlocked.Exchange(ref _newest, null); request is not null;)
        {
            var older = request.Next;
            request.Next = oldest;
            (oldest, request) = (request, older);
        }

        while (oldest is { } request)
        {
            oldest = request.Next;
            request.Next = null;
            take(request, state);
        }
    }
}
