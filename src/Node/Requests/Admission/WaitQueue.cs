namespace AkkaKv.Node;

/// <summary>Holds requests that may not start yet, and starts them in the order of their arrival. Pure, and not thread-safe.</summary>
/// <remarks>
/// The owner bounds the queue by its <see cref="Count"/> or <see cref="Bytes"/>, and calls <see cref="Advance"/> whenever there may be
/// room. All times are from one clock of the owner's choice. The callbacks receive the current time, and may add requests.
/// </remarks>
/// <param name="hasRoomFor">True if the first request may start.</param>
/// <param name="start">Receives a request whose wait is over.</param>
/// <param name="expire">Receives a request that has waited until its deadline. It must never start.</param>
internal sealed class WaitQueue<T>(Predicate<T> hasRoomFor, Action<T, long> start, Action<T, long> expire)
{
    /// <summary>An empty queue keeps room for this many requests when it is trimmed.</summary>
    private const int IdleCapacity = 64;

    private readonly Queue<(T Request, long Deadline, int Bytes)> _waiting = new();

    public int Count => _waiting.Count;

    public long Bytes { get; private set; }

    public T First => _waiting.Peek().Request;

    public void Add(T request, long deadline, int bytes = 0)
    {
        _waiting.Enqueue((request, deadline, bytes));
        Bytes += bytes;
    }

    /// <summary>Starts or expires requests until the first one must go on waiting.</summary>
    /// <param name="now">The current time.</param>
    /// <param name="limit">The most requests to start. Expired ones do not count.</param>
    public void Advance(long now, int limit = int.MaxValue)
    {
        while (_waiting.TryPeek(out var first))
        {
            if (now >= first.Deadline)
            {
                expire(Take(), now);
                continue;
            }

            if (limit <= 0 || !hasRoomFor(first.Request)) return;
            limit--;
            start(Take(), now);
        }
    }

    /// <summary>Removes the first request without a callback.</summary>
    public T Take()
    {
        var first = _waiting.Dequeue();
        Bytes -= first.Bytes;
        return first.Request;
    }

    /// <summary>Releases the memory of a past burst.</summary>
    public void TrimIfEmpty()
    {
        if (_waiting.Count == 0 && _waiting.Capacity > IdleCapacity) _waiting.TrimExcess(IdleCapacity);
    }
}
