namespace AkkaKv.Node;

/// <summary>
/// The answers that clients have yet to read from their connections. Their bytes are bounded, for one client and for all together: clients that
/// send requests and never read the answers would fill the memory otherwise. Past a bound, the client that has read nothing for the longest time is
/// disconnected. Any thread.
/// </summary>
/// <remarks>
/// A client is disconnected only if it has read nothing for <see cref="Patience"/>. If there is no such client, the new answer is refused as
/// overload instead: in a burst of answers, clients that do read must repeat a request but keep their connections. Client lanes have bounds of their
/// own, and their bytes count in the total here.
/// </remarks>
/// <param name="limit">Bytes for all clients. A single answer is accepted whatever its size.</param>
/// <param name="time">Monotonic time.</param>
internal sealed class UnreadResponses(long limit, TimeProvider time)
{
    /// <summary>A client that has read nothing for this long may be disconnected.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();

    /// <summary>Ordered by the time at which the client last read a part of the answer, the longest ago first.</summary>
    private readonly LinkedList<Answer> _waiting = [];

    private long _bytes;

    /// <summary>Bytes for one client.</summary>
    public long ClientLimit => limit / 8;

    /// <summary>Bytes that wait now for all clients, those on client lanes included.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>An answer on its way to a client. Dispose it when the client has read it, or is gone.</summary>
    public sealed class Answer : IDisposable
    {
        private readonly UnreadResponses _all;
        private readonly Action<string> _cutOff;

        internal Answer(UnreadResponses all, string client, long bytes, Action<string> cutOff) =>
            (_all, Client, Bytes, _cutOff, MovedAt) = (all, client, bytes, cutOff, all.Now);

        internal string Client { get; }

        internal long Bytes { get; }

        internal long MovedAt { get; private set; }

        /// <summary>Notes that the client has read a part of the answer.</summary>
        public void Moved()
        {
            lock (_all._gate)
            {
                MovedAt = _all.Now;
                if (_all._waiting.Remove(this)) _all._waiting.AddLast(this);
            }
        }

        /// <inheritdoc/>
        public void Dispose()
        {
            lock (_all._gate) _all.Forget(this);
        }

        internal void CutOff(string why) => _cutOff(why);
    }

    private long Now => Monotonic.Milliseconds(time);

    /// <summary>Adds a change of the bytes that wait on a client's lane; negative when the client has read some.</summary>
    public void Add(long bytes) => Interlocked.Add(ref _bytes, bytes);

    /// <summary>Makes room for an answer that is about to be sent, if need be by disconnecting slow clients.</summary>
    /// <param name="client">The id of the client's connection.</param>
    /// <param name="bytes">The size of the answer.</param>
    /// <param name="cutOff">Closes this client's connection. Its argument is the reason, for the log.</param>
    /// <returns>Null if there is no room, and no client that may be disconnected.</returns>
    public Answer? TryBegin(string client, long bytes, Action<string> cutOff)
    {
        var (answer, slow) = (new Answer(this, client, bytes, cutOff), new List<(Answer Answer, string Why)>());
        bool fits;
        lock (_gate)
        {
            while (!(fits = Fits(client, bytes, out var isClientFull)) && Slowest(isClientFull ? client : null) is { } slowest)
            {
                var ofSlowest = _waiting.Where(waiting => waiting.Client == slowest).ToList();
                var why = $"{ofSlowest.Sum(waiting => waiting.Bytes)} bytes waited for it, {Bytes} for all clients, and it has read nothing for {Patience.TotalSeconds:0} s";
                ofSlowest.ForEach(Forget);
                slow.AddRange(ofSlowest.Select(waiting => (waiting, why)));
            }

            if (fits)
            {
                _waiting.AddLast(answer);
                Add(bytes);
            }
        }

        foreach (var (cut, why) in slow) cut.CutOff(why);
        return fits ? answer : null;
    }

    /// <summary>True if an answer exceeds neither bound. REQUIRES, like the methods below: the lock is held.</summary>
    private bool Fits(string client, long bytes, out bool isClientFull)
    {
        isClientFull = false;
        if (Bytes + bytes > limit) return Bytes == 0;
        var ofClient = _waiting.Where(waiting => waiting.Client == client).Sum(waiting => waiting.Bytes);
        isClientFull = ofClient > 0 && ofClient + bytes > ClientLimit;
        return !isClientFull;
    }

    /// <summary>The client that has read nothing for the longest time, if that is at least <see cref="Patience"/>.</summary>
    /// <param name="client">The only client to consider; null for all.</param>
    private string? Slowest(string? client)
    {
        var since = Now - (long)Patience.TotalMilliseconds;
        return _waiting.FirstOrDefault(waiting => waiting.MovedAt <= since && (client is null || waiting.Client == client))?.Client;
    }

    private void Forget(Answer answer)
    {
        if (_waiting.Remove(answer)) Add(-answer.Bytes);
    }
}
