using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a request holds of its node's <see cref="Admission"/>. The default holds nothing.</summary>
/// <param name="Requests">Its part of the request limit.</param>
/// <param name="Bytes">Its part of the limit for large requests.</param>
/// <param name="PacedRequests">Its part of the limit for paced keys.</param>
internal readonly record struct AdmissionPermit(int Requests, long Bytes, int PacedRequests = 0)
{
    public AdmissionPermit Plus(AdmissionPermit other) =>
        new(Requests + other.Requests, Bytes + other.Bytes, PacedRequests + other.PacedRequests);
}

/// <summary>Admission control: rejects client requests immediately when the node has more in flight than it can serve promptly.</summary>
/// <remarks>
/// <para>A fixed limit would have to suit the slowest disk and the smallest machine, so the limit adapts to latency
/// (<see cref="AdaptiveLimit"/>). Without a limit, an overloaded node would work only on requests whose clients have timed out.</para>
/// <para>A few large values cost as much as thousands of small ones, so their bytes have a separate limit, which HTTP checks before it
/// reads a value from its connection.</para>
/// <para>The requests for <see cref="PacedKeys"/> mostly wait, which says nothing about the node's load. They have a fixed limit of
/// their own, so that they cannot keep out the others. Thread-safe.</para>
/// </remarks>
internal sealed class Admission
{
    /// <summary>The lowest request limit, unless the maximum is lower. Slow requests may only be waiting for another node.</summary>
    public const int MinimumRequests = 256;

    /// <summary>Requests of at least this size count toward the byte limit.</summary>
    public const int LargeBytes = 16 * 1024;

    private const long MinimumBytes = 2 * 1024 * 1024;

    /// <summary>The multiple of the queue time that a large request may take.</summary>
    private const int LargeFactor = 5;

    private readonly AdaptiveLimit _requests;
    private readonly AdaptiveLimit _large;
    private readonly int _pacedLimit;
    private readonly double _queueMilliseconds;
    private int _count;
    private int _pacedCount;
    private long _bytes;

    /// <summary>Starts at the maximum limits.</summary>
    /// <param name="maximum">The maximum number of requests in flight.</param>
    /// <param name="queueTime">The latency above which the fastest request of an interval indicates a queue.</param>
    /// <param name="time">The monotonic clock.</param>
    /// <param name="bytesLimit">The maximum bytes of large requests in flight. A single request of any size is admitted.</param>
    public Admission(int maximum, TimeSpan queueTime, TimeProvider time, long bytesLimit = 1L << 40)
    {
        _requests = new AdaptiveLimit(MinimumRequests, maximum, queueTime, time);
        _large = new AdaptiveLimit(MinimumBytes, bytesLimit, LargeFactor * queueTime, time);
        _pacedLimit = Math.Max(1, maximum / 4);
        _queueMilliseconds = queueTime.TotalMilliseconds;
        Paced = new PacedKeys(time);
    }

    public PacedKeys Paced { get; }

    /// <summary>Requests in flight, except those for paced keys.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>All requests in flight.</summary>
    public int TotalCount => Count + Volatile.Read(ref _pacedCount);

    public int Limit => (int)_requests.Limit;

    /// <summary>Bytes of large requests in flight.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>True if the next request would be rejected.</summary>
    public bool IsFull => Count >= Limit || Bytes >= _large.Limit;

    /// <summary>
    /// True for the requests of a transaction that has been admitted. They bypass admission control, because the requests that wait for
    /// their intents may have filled it. Their senders limit them instead.
    /// </summary>
    public static bool IsExempt(IProtocolMessage request) => request switch
    {
        ITransactionStep or StepVector or ReadKeys { IsStep: true } => true,
        ClientRequest client => TransactionKeys.Contains(client.Key.Span),
        _ => false,
    };

    public bool IsPaced(IProtocolMessage request) =>
        !Paced.IsEmpty && request is ClientRequest single && Paced.Contains(Token.Of(single.Key.Span));

    /// <summary>Adds a request to its permit under the limit that applies to it, or returns its rejection.</summary>
    public Overloaded? Enter(IProtocolMessage request, ref AdmissionPermit permit)
    {
        if (IsPaced(request)) return TryEnterPaced(ref permit) ? null : Overloaded.Of(OverloadReason.HotKey);
        return TryEnter(ref permit, IsExempt(request)) ? null : Overloaded.Of(OverloadReason.Requests);
    }

    /// <summary>Adds one request to a permit, or returns false.</summary>
    /// <param name="permit">The request's permit.</param>
    /// <param name="isExempt">True for a request that counts toward the limit, but is never rejected.</param>
    public bool TryEnter(ref AdmissionPermit permit, bool isExempt = false)
    {
        if (Interlocked.Increment(ref _count) > Limit && !isExempt)
        {
            Interlocked.Decrement(ref _count);
            return false;
        }

        permit = permit with { Requests = permit.Requests + 1 };
        return true;
    }

    /// <summary>Adds one request for a paced key to a permit, or returns false.</summary>
    private bool TryEnterPaced(ref AdmissionPermit permit)
    {
        if (Interlocked.Increment(ref _pacedCount) > _pacedLimit)
        {
            Interlocked.Decrement(ref _pacedCount);
            return false;
        }

        permit = permit with { PacedRequests = permit.PacedRequests + 1 };
        return true;
    }

    /// <summary>Adds bytes to a permit, or returns false. Only large requests count.</summary>
    public bool TryTake(ref AdmissionPermit permit, long bytes)
    {
        if (bytes < LargeBytes) return true;
        var others = Interlocked.Add(ref _bytes, bytes) - bytes;
        if (others > 0 && others + bytes > _large.Limit)
        {
            Interlocked.Add(ref _bytes, -bytes);
            return false;
        }

        permit = permit with { Bytes = permit.Bytes + bytes };
        return true;
    }

    /// <summary>Releases a permit, and adapts the limits that it has used to its request's latency.</summary>
    /// <param name="permit">The permit.</param>
    /// <param name="milliseconds">The latency; null if the request was abandoned.</param>
    /// <param name="isError">True if the request has failed. A quick failure does not show that there is no queue.</param>
    public void Release(AdmissionPermit permit, long? milliseconds = null, bool isError = false)
    {
        if (isError && milliseconds <= _queueMilliseconds) milliseconds = null;
        if (permit.PacedRequests > 0) Interlocked.Add(ref _pacedCount, -permit.PacedRequests);
        if (permit.Requests > 0)
        {
            var others = Interlocked.Add(ref _count, -permit.Requests);
            if (milliseconds is { } took) _requests.RecordLatency(took, others);
        }

        if (permit.Bytes > 0)
        {
            if (milliseconds is { } took) _large.RecordLatency(took, Bytes);
            Interlocked.Add(ref _bytes, -permit.Bytes);
        }
    }
}
