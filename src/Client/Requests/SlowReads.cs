namespace AkkaKv.Protocol;

/// <summary>Finds a client's reads that are due for a hedge (<see cref="ReadHedging"/>). Not thread-safe.</summary>
/// <param name="hedging">Decides the delay.</param>
/// <param name="pending">The client's requests, by the number of their current attempt.</param>
internal sealed class SlowReads(ReadHedging hedging, Dictionary<ulong, PendingRequest> pending)
{
    /// <summary>The first attempts, oldest first. None stays for longer than the hedging delay and a check.</summary>
    private readonly Queue<ulong> _sent = new();

    public void OnSent(PendingRequest request)
    {
        if (request is { Kind: MessageKind.Get, Attempts: 1 } && hedging.HasBudget) _sent.Enqueue(request.Number);
    }

    /// <summary>Returns each slow read once, and null if there is no further one.</summary>
    public PendingRequest? Take(long now)
    {
        while (_sent.TryPeek(out var number))
        {
            var request = pending.GetValueOrDefault(number);
            if (request is not null && now - request.SentAt < hedging.DelayMilliseconds) break;
            _sent.Dequeue();
            if (request is not null) return request;
        }

        return null;
    }
}
