using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Bounds the size of responses that clients have not read yet, both per client and in total. Otherwise, clients that send requests but
/// never read would exhaust memory. At a limit, the client that has been stalled the longest is disconnected. Thread-safe.
/// </summary>
/// <remarks>
/// A client is disconnected only if it has read nothing for <see cref="Patience"/>. If there is no such client, the new response is
/// rejected as overload instead, so during a burst, healthy clients retry but keep their connections. Client lanes have their own limits,
/// but their bytes count toward the total here.
/// </remarks>
/// <param name="memory">The total limit. A single response is accepted regardless of its size.</param>
/// <param name="time">Monotonic time.</param>
internal sealed class UnreadResponses(MemoryAccount memory, TimeProvider time)
{
    /// <summary>A client that has read nothing for this long may be disconnected.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();

    /// <summary>Ordered by when the client last read part of the response, oldest first.</summary>
    private readonly LinkedList<PendingResponse> _waiting = [];

    public MemoryAccount Memory => memory;

    /// <summary>The per-client limit in bytes.</summary>
    public long ClientLimit => memory.Limit / 8;

    /// <summary>The unread bytes of all clients, including those on client lanes.</summary>
    public long Bytes => memory.Used;

    /// <summary>A response being sent to a client. Dispose it when the client has read it or has disconnected.</summary>
    public sealed class PendingResponse : IDisposable
    {
        private readonly UnreadResponses _all;
        private readonly Action<string> _cutOff;

        internal PendingResponse(UnreadResponses all, string client, long bytes, Action<string> cutOff) =>
            (_all, Client, Bytes, _cutOff, MovedAt) = (all, client, bytes, cutOff, all.Now);

        internal string Client { get; }

        internal long Bytes { get; }

        internal long MovedAt { get; private set; }

        /// <summary>Records that the client has read part of the response.</summary>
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

    /// <summary>Adjusts the total for bytes queued on a client lane; negative when the client has read some.</summary>
    public void Add(long bytes) => memory.Take(bytes);

    /// <summary>Reserves capacity for a response, disconnecting stalled clients if necessary.</summary>
    /// <param name="client">The client's connection ID.</param>
    /// <param name="bytes">The response size.</param>
    /// <param name="cutOff">Closes this client's connection. The argument is the reason to log.</param>
    /// <returns>Null if there is no capacity and no client can be disconnected.</returns>
    public PendingResponse? TryBegin(string client, long bytes, Action<string> cutOff)
    {
        var response = new PendingResponse(this, client, bytes, cutOff);
        var slow = new List<(PendingResponse Response, string Why)>();
        bool fits;
        lock (_gate)
        {
            while (!(fits = Fits(client, bytes, out var isClientFull)) && Slowest(isClientFull ? client : null) is { } slowest)
            {
                var ofSlowest = _waiting.Where(waiting => waiting.Client == slowest).ToList();
                var why = $"it has read nothing for {Patience.TotalSeconds:0} s and has "
                    + $"{ofSlowest.Sum(waiting => waiting.Bytes)} unread bytes ({Bytes} across all clients)";
                ofSlowest.ForEach(Forget);
                slow.AddRange(ofSlowest.Select(waiting => (waiting, why)));
            }

            if (fits)
            {
                _waiting.AddLast(response);
                Add(bytes);
            }
        }

        foreach (var (cut, why) in slow) cut.CutOff(why);
        return fits ? response : null;
    }

    /// <summary>True if a response fits within both limits.</summary>
    private bool Fits(string client, long bytes, out bool isClientFull)
    {
        Invariant.Assert(_gate.IsHeldByCurrentThread);
        isClientFull = false;
        if (!memory.Admits(bytes)) return Bytes == 0;
        var ofClient = _waiting.Where(waiting => waiting.Client == client).Sum(waiting => waiting.Bytes);
        isClientFull = ofClient > 0 && ofClient + bytes > ClientLimit;
        return !isClientFull;
    }

    /// <summary>The client that has been stalled the longest, if it has read nothing for at least <see cref="Patience"/>.</summary>
    /// <param name="client">The only client to consider; null for all.</param>
    private string? Slowest(string? client)
    {
        Invariant.Assert(_gate.IsHeldByCurrentThread);
        var since = Now - (long)Patience.TotalMilliseconds;
        return _waiting.FirstOrDefault(waiting => waiting.MovedAt <= since && (client is null || waiting.Client == client))?.Client;
    }

    private void Forget(PendingResponse response)
    {
        Invariant.Assert(_gate.IsHeldByCurrentThread);
        if (_waiting.Remove(response)) Add(-response.Bytes);
    }
}
