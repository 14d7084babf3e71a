namespace AkkaKv.Protocol;

/// <summary>A FIFO queue of waiters for each lease. A free lease is reserved for the first waiter.</summary>
/// <remarks>
/// <para>The queues live in the memory of the key's coordinator. They can only reject requests, so mutual exclusion does not depend on
/// them, and after a failover the waiters simply queue again. A waiter keeps its place by polling.</para>
/// <para>A one-off attempt must not reserve the lease, because its caller is gone. A caller therefore counts as waiting only if it says so
/// (<see cref="Acquire.IsWaiting"/>) or retries with the same holder ID. Callers that retry with a new ID each time are indistinguishable.
/// They share one place, which delays waiters but never another one-off attempt. If they compete with each other
/// (<see cref="IsCompeting"/>), the coordinator orders the attempts that are in flight.</para>
/// </remarks>
internal sealed class LeaseQueues
{
    /// <summary>A waiter that has not polled for this long loses its place.</summary>
    public const long SilenceMilliseconds = 3_000;

    /// <summary>The maximum length of one queue. Further callers join when a place becomes free.</summary>
    public const int PlacesPerKey = 1_024;

    /// <summary>The maximum total length of all queues.</summary>
    public const int PlacesLimit = 65_536;

    /// <summary>This many recent one-off attempts are treated as polling.</summary>
    private const int AnonymousPolls = 3;

    private readonly Dictionary<byte[], List<Place>> _queues = new(KeyComparer.Instance);

    /// <summary>All places, the least recently polled first.</summary>
    private readonly LinkedList<Place> _byLastPoll = [];

    /// <summary>The number of waiters that get the lease before this caller.</summary>
    public int WaitersAhead(byte[] key, Acquire request, long now)
    {
        Expire(now);
        if (!_queues.TryGetValue(key, out var queue)) return 0;
        var isWaiter = request.IsWaiting || queue.Exists(place => place.Holder == request.Holder);
        return queue.TakeWhile(place => isWaiter ? place.Holder != request.Holder : place is not { Holder: null, IsWaiting: true })
            .Count(place => place.IsWaiting && (place.Holder is not null || request.IsWaiting));
    }

    /// <summary>Updates a key's queue with the outcome of a request. A caller that got the lease queues at the end next time.</summary>
    public void Record(byte[] key, ClientRequest request, ClientReply reply, long now)
    {
        switch (request, reply)
        {
            case (Acquire acquire, LeaseHeld):
                Refused(key, acquire, now);
                break;
            case (Acquire { FencingToken: 0 } acquire, Acquired):
                Granted(key, acquire);
                break;
            case (Release release, _):
                Withdraw(key, release.Holder);
                break;
        }
    }

    /// <summary>Removes a caller that no longer waits.</summary>
    public void Withdraw(byte[] key, Guid holder) => Remove(Find(key, holder));

    /// <summary>True if a request that has just been rejected is a one-off attempt, and other such attempts have won the lease.</summary>
    public bool IsCompeting(byte[] key, Acquire rejected) =>
        Find(key, rejected.Holder) is { IsWaiting: false } && Find(key, null) is { HasWon: true };

    private void Granted(byte[] key, Acquire request)
    {
        if (Find(key, request.Holder) is { } own)
        {
            Remove(own);
        }
        else if (!request.IsWaiting && Find(key, null) is { } shared)
        {
            // The other callers that share the place have not had their turn, so it stays, but reserves nothing until they poll again.
            shared.Polls = 0;
            shared.HasWon = true;
        }
    }

    private void Refused(byte[] key, Acquire request, long now)
    {
        Expire(now);
        var place = Find(key, request.Holder);
        if (place is { IsDeclared: true } && !request.IsWaiting)
        {
            // This was the waiter's last attempt.
            Remove(place);
            return;
        }

        if (place is null && !request.IsWaiting) PollShared(key, now);
        Poll(place ?? Append(key, request.Holder, request.IsWaiting), now);
    }

    private void PollShared(byte[] key, long now)
    {
        var shared = Find(key, null);
        if (shared is { Polls: 0 })
        {
            // The place has had its turn, so it queues at the end.
            _queues[key].Remove(shared);
            _queues[key].Add(shared);
        }

        Poll(shared ?? Append(key, null, isDeclared: false), now);
    }

    private Place? Find(byte[] key, Guid? holder) => _queues.GetValueOrDefault(key)?.Find(place => place.Holder == holder);

    private Place? Append(byte[] key, Guid? holder, bool isDeclared)
    {
        // A flood of one-off attempts must not keep waiters out.
        if (_queues.GetValueOrDefault(key) is { Count: PlacesPerKey } full) Remove(full.Find(place => !place.IsWaiting));
        if (_byLastPoll.Count == PlacesLimit) return null;
        if (!_queues.TryGetValue(key, out var queue)) _queues.Add(key, queue = []);
        if (queue.Count == PlacesPerKey) return null;
        queue.Add(new Place(key, holder, isDeclared));
        return queue[^1];
    }

    private void Poll(Place? place, long now)
    {
        if (place is null) return;
        if (place.Link is not null) _byLastPoll.Remove(place.Link);
        (place.Link, place.LastPoll) = (_byLastPoll.AddLast(place), now);
        place.Polls++;
    }

    private void Expire(long now)
    {
        while (_byLastPoll.First?.Value is { } oldest && now - oldest.LastPoll >= SilenceMilliseconds) Remove(oldest);
    }

    private void Remove(Place? place)
    {
        if (place is null) return;
        _byLastPoll.Remove(place.Link!);
        var queue = _queues[place.Key];
        queue.Remove(place);
        if (queue.Count == 0) _queues.Remove(place.Key);
    }

    private sealed class Place(byte[] key, Guid? holder, bool isDeclared)
    {
        public byte[] Key { get; } = key;

        /// <summary>Null for the place that anonymous callers share.</summary>
        public Guid? Holder { get; } = holder;

        /// <summary>True if the caller has declared that it is waiting.</summary>
        public bool IsDeclared { get; } = isDeclared;

        public long Polls { get; set; }

        /// <summary>True once one of the callers that share this place has acquired the lease.</summary>
        public bool HasWon { get; set; }

        public long LastPoll { get; set; }

        public LinkedListNode<Place>? Link { get; set; }

        public bool IsWaiting => IsDeclared || Polls >= (Holder is null ? AnonymousPolls : 2);
    }
}
