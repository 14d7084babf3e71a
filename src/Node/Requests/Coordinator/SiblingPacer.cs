using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A request that waits in the <see cref="SiblingPacer"/>. Times are monotonic milliseconds.</summary>
internal readonly record struct PacedRequest(ulong Ticket, ClientRequest Request, long Deadline, long ArrivedAt)
{
    /// <summary>True for a write that keeps the versions that its client has not read.</summary>
    public bool MayAddSibling { get; init; }
}

/// <summary>Limits the work that a key with many siblings can cause, so that it does not delay other keys. Not thread-safe.</summary>
/// <remarks>
/// <para>A get or put of such a key is a small request, but every replica copies the whole record for it several times. The key's gets, and
/// its writes with a context, therefore start at a rate that is inversely proportional to the record's size.</para>
/// <para>Writes go first. A client that has just read the key thus replaces its siblings before many others read them, so the record
/// shrinks, and the rate rises again. Pacing ends once writes leave no siblings, and reads find few.</para>
/// <para>A burst of writes creates its siblings before any response shows them, so only <see cref="ManySiblings"/> such writes of a key run
/// at a time.</para>
/// </remarks>
/// <param name="sizeOf">Estimates the current size of a row; null if it is unknown.</param>
/// <param name="rate">The bytes that each key may copy.</param>
/// <param name="waitingLimit">The maximum number of waiting requests.</param>
internal sealed class SiblingPacer(Func<RowId, int?> sizeOf, SpareRate rate, int waitingLimit)
{
    /// <summary>Pacing begins when a write leaves this many siblings.</summary>
    public const int ManySiblings = PacedKeys.ManySiblings;

    /// <summary>The most writes that go before a waiting read.</summary>
    public const int WritesPerRead = 4;

    /// <summary>A request that waits longer is rejected, well before a client would resend it.</summary>
    public const int LongestWaitMilliseconds = 1_000;

    /// <summary>The waiting requests that a key keeps on a full node. They leave room for other keys under the lowest limit.</summary>
    public const int KeptOnFullNode = Admission.MinimumRequests / 2;

    /// <summary>Pacing hardly delays the reads of smaller records.</summary>
    public const int CostlyReadBytes = 8 * 1024;

    /// <summary>How long a key is paced after the last response with siblings.</summary>
    private const int LingerMilliseconds = 1_000;

    /// <summary>Makes up for the interval at which waiting requests are checked.</summary>
    private const int BurstMilliseconds = 5;
    private const int KeyLimit = 1_024;

    private readonly Dictionary<RowId, PacedKey> _keys = [];

    /// <summary>The writes that may add a sibling.</summary>
    private readonly RunningRequests _running = new();

    /// <summary>The keys with waiting requests.</summary>
    private readonly List<PacedKey> _backlogged = [];
    private int _waitingCount;

    public bool HasKeys => _keys.Count > 0;

    public bool HasWaiting => _waitingCount > 0;

    public bool IsPaced(RowId row, long now) => _keys.TryGetValue(row, out var key) && now < key.PacedUntil;

    public static bool ShowsSiblings(ClientReply reply) =>
        reply is WriteDone { Siblings: > 1 } or Found { Versions.Length: > 1 } or TooManySiblings;

    /// <summary>Call it for every response.</summary>
    public void OnAnswered(ulong ticket) => _running.End(ticket);

    /// <summary>Begins or continues to pace a key if a response shows siblings. Returns the response, marked if the key is paced.</summary>
    public ClientReply OnResponse(ClientRequest answered, ClientReply reply, long now)
    {
        if (!ShowsSiblings(reply)) return reply;
        var beginsPacing = PacedKeys.BeginsPacing(reply);
        if (Find(RowId.Of(answered.Key), isAdded: beginsPacing) is not { } key) return reply;
        if (beginsPacing || reply is WriteDone) key.PacedUntil = now + LingerMilliseconds;
        else if (now >= key.PacedUntil || ValueBytesOf((Found)reply) < CostlyReadBytes) return reply;
        return reply with { IsPaced = true };
    }

    /// <summary>Returns false if a request may start now. A write that replaces all siblings always may.</summary>
    public bool TryHold(in PacedRequest paced)
    {
        var isPaceable = HasKeys && paced.Request is Get or WriteRequest { Context.IsEmpty: false };
        if (!isPaceable && !paced.MayAddSibling) return false;

        var row = RowId.Of(paced.Request.Key);
        var key = Find(row, isAdded: paced.MayAddSibling && _running.CountOf(row.Token) >= ManySiblings);
        if (key is null || TryStartNew(key, paced))
        {
            if (paced.MayAddSibling) _running.Begin(paced.Ticket, row.Token);
            return false;
        }

        if (key.Count == 0) _backlogged.Add(key);
        (paced.Request is Get ? key.Reads : key.Writes).Enqueue(paced);
        _waitingCount++;
        return true;
    }

    /// <summary>Takes a request whose turn has come.</summary>
    public bool TryTake(long now, out PacedRequest request)
    {
        foreach (var key in _backlogged)
        {
            var queue = IsTurnOfRead(key) ? key.Reads : key.Writes;
            if (!TryStart(key, queue.Peek(), now)) continue;
            request = Dequeue(key, queue);
            key.WritesSinceRead = queue == key.Reads ? 0 : key.WritesSinceRead + 1;
            if (request.MayAddSibling) _running.Begin(request.Ticket, key.Row.Token);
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

    private static int ValueBytesOf(Found found) => found.Versions.Sum(version => version.Value.Length);

    private static bool IsLate(Queue<PacedRequest> queue, long now) =>
        queue.TryPeek(out var oldest) && now >= Math.Min(oldest.Deadline, oldest.ArrivedAt + LongestWaitMilliseconds);

    private PacedKey? Find(RowId row, bool isAdded)
    {
        if (_keys.TryGetValue(row, out var key) || !isAdded || _keys.Count == KeyLimit) return key;
        key = new PacedKey(RowId.Of(row.Key.ToArray()));
        _keys.Add(key.Row, key);
        return key;
    }

    /// <summary>Writers that never read would otherwise starve the read that could merge their siblings.</summary>
    private bool IsTurnOfRead(PacedKey key) =>
        key.Reads.Count > 0 && (!key.Writes.TryPeek(out var write) || key.WritesSinceRead >= WritesPerRead || WaitsForWrites(key, write));

    private bool WaitsForWrites(PacedKey key, in PacedRequest request) =>
        request.MayAddSibling && _running.CountOf(key.Row.Token) >= ManySiblings;

    /// <summary>Once pacing has ended, new reads pass the waiting ones, so that a popular key cannot keep its backlog forever.</summary>
    private bool TryStartNew(PacedKey key, in PacedRequest request)
    {
        if (request.Request is Get && request.ArrivedAt >= key.PacedUntil) return true;
        return key.Count == 0 && TryStart(key, request, request.ArrivedAt);
    }

    private bool TryStart(PacedKey key, in PacedRequest request, long now)
    {
        if (WaitsForWrites(key, request)) return false;

        // Reads that have waited keep their pace. Together, they would get one context, and each of their writes would add a sibling.
        if (now >= key.PacedUntil && request.Request is not Get) return true;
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

        public int WritesSinceRead { get; set; }

        public long PacedUntil { get; set; }

        /// <summary>When the next request may start.</summary>
        public double NextAt { get; set; }
    }
}
