using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A request that waits in the <see cref="SiblingPacer"/>. Times are monotonic milliseconds.</summary>
internal readonly record struct PacedRequest(ulong Ticket, ClientRequest Request, long Deadline, long ArrivedAt);

/// <summary>Limits the work that a key with many siblings can cause, so that it does not delay other keys. Not thread-safe.</summary>
/// <remarks>
/// <para>A get or put of such a key is a small request, but every replica copies the whole record for it several times. The key's gets, and
/// its writes with a context, therefore start at a rate that is inversely proportional to the record's size.</para>
/// <para>Writes go first. A client that has just read the key thus replaces its siblings before many others read them, so the record
/// shrinks, and the rate rises again. Pacing ends once writes leave no siblings, and reads find few.</para>
/// </remarks>
/// <param name="sizeOf">Estimates the current size of a row; null if it is unknown.</param>
/// <param name="rate">The bytes that each key may copy.</param>
/// <param name="waitingLimit">The maximum number of waiting requests.</param>
internal sealed class SiblingPacer(Func<RowId, int?> sizeOf, SpareRate rate, int waitingLimit)
{
    /// <summary>Pacing begins when a write leaves this many siblings.</summary>
    public const int ManySiblings = 8;

    /// <summary>A key that is only read is paced from this many siblings, at which its writers are warned by default.</summary>
    public const int ManyReadSiblings = 25;

    /// <summary>A request that waits longer is rejected, well before a client would resend it.</summary>
    public const int LongestWaitMilliseconds = 1_000;

    /// <summary>The waiting requests that a key keeps on a full node. They leave room for other keys under the lowest limit.</summary>
    public const int KeptOnFullNode = Admission.MinimumRequests / 2;

    /// <summary>How long a key is paced after the last response with siblings.</summary>
    private const int LingerMilliseconds = 1_000;

    /// <summary>Makes up for the interval at which waiting requests are checked.</summary>
    private const int BurstMilliseconds = 5;
    private const int KeyLimit = 1_024;

    private readonly Dictionary<RowId, PacedKey> _keys = [];

    /// <summary>The keys with waiting requests.</summary>
    private readonly List<PacedKey> _backlogged = [];
    private int _waitingCount;

    public bool HasWaiting => _waitingCount > 0;

    /// <summary>Begins or continues to pace a key if a response shows siblings.</summary>
    public void OnResponse(IProtocolMessage request, ClientReply reply, long now)
    {
        var siblings = reply switch
        {
            Found { Versions.Length: >= ManyReadSiblings } or TooManySiblings => ManySiblings,
            WriteDone written => written.Siblings,
            _ => 0,
        };
        if (siblings < 2 || request is not ClientRequest answered) return;

        var row = RowId.Of(answered.Key);
        if (!_keys.TryGetValue(row, out var key))
        {
            if (siblings < ManySiblings || _keys.Count == KeyLimit) return;
            key = new PacedKey(RowId.Of(answered.Key.ToArray()));
            _keys.Add(key.Row, key);
        }

        key.PacedUntil = now + LingerMilliseconds;
    }

    /// <summary>Returns false if a request may start now. A write without a context always may, because it replaces the siblings.</summary>
    public bool TryHold(ulong ticket, IProtocolMessage request, long deadline, long now)
    {
        if (_keys.Count == 0 || request is not (ClientRequest paced and (Get or WriteRequest { Context.IsEmpty: false }))) return false;
        if (!_keys.TryGetValue(RowId.Of(paced.Key), out var key)) return false;
        if (key.Count == 0 && TryStart(key, now)) return false;

        if (key.Count == 0) _backlogged.Add(key);
        (paced is Get ? key.Reads : key.Writes).Enqueue(new PacedRequest(ticket, paced, deadline, now));
        _waitingCount++;
        return true;
    }

    /// <summary>Takes a request whose turn has come.</summary>
    public bool TryTake(long now, out PacedRequest request)
    {
        foreach (var key in _backlogged)
        {
            if (!TryStart(key, now)) continue;
            request = Dequeue(key, key.Writes.Count > 0 ? key.Writes : key.Reads);
            return true;
        }

        request = default;
        return false;
    }

    /// <summary>Takes a request that must be rejected. Call it until it returns false, after every call of <see cref="TryHold"/>.</summary>
    /// <param name="now">Monotonic milliseconds.</param>
    /// <param name="isNodeFull">True if waiting requests may keep those for other keys from being admitted.</param>
    /// <param name="request">The request.</param>
    public bool TryShed(long now, bool isNodeFull, out PacedRequest request)
    {
        foreach (var key in _backlogged)
        {
            var hasExcess = _waitingCount > waitingLimit || (isNodeFull && key.Count > KeptOnFullNode);
            var queue = key.Reads.Count > 0 && (hasExcess || IsLate(key.Reads, now)) ? key.Reads : key.Writes;
            if (!hasExcess && !IsLate(queue, now)) continue;
            request = Dequeue(key, queue);
            return true;
        }

        request = default;
        return false;
    }

    /// <summary>Forgets the keys that are no longer paced.</summary>
    public void Sweep(long now)
    {
        foreach (var (row, key) in _keys)
        {
            if (now >= key.PacedUntil && key.Count == 0) _keys.Remove(row);
        }
    }

    private static bool IsLate(Queue<PacedRequest> queue, long now) =>
        queue.TryPeek(out var oldest) && now >= Math.Min(oldest.Deadline, oldest.ArrivedAt + LongestWaitMilliseconds);

    private bool TryStart(PacedKey key, long now)
    {
        if (now >= key.PacedUntil) return true;
        if (now < key.NextAt) return false;
        key.NextAt = Math.Max(key.NextAt, now - BurstMilliseconds) + rate.MillisecondsFor(sizeOf(key.Row) ?? 0, now);
        return true;
    }

    private PacedRequest Dequeue(PacedKey key, Queue<PacedRequest> queue)
    {
        _waitingCount--;
        if (key.Count == 1) _backlogged.Remove(key);
        return queue.Dequeue();
    }

    private sealed class PacedKey(RowId row)
    {
        public RowId Row => row;

        public Queue<PacedRequest> Reads { get; } = new();

        public Queue<PacedRequest> Writes { get; } = new();

        public int Count => Reads.Count + Writes.Count;

        public long PacedUntil { get; set; }

        /// <summary>When the next request may start.</summary>
        public double NextAt { get; set; }
    }
}
