using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Admission control: rejects client requests immediately when the node has more in flight than it can serve promptly.</summary>
/// <remarks>
/// <para>A fixed limit would have to suit the slowest disk and the smallest machine, so the limit adapts to latency
/// (<see cref="AdaptiveLimit"/>). Without a limit, an overloaded node would work only on requests whose clients have timed out.</para>
/// <para>A few large values cost as much as thousands of small ones, so their bytes have a separate limit, which is checked before a value
/// is read from its connection. Thread-safe.</para>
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
    private int _count;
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
    }

    /// <summary>Requests in flight.</summary>
    public int Count => Volatile.Read(ref _count);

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

    /// <summary>Admits a request, or returns false.</summary>
    /// <param name="isExempt">True for a request that counts toward the limit, but is never rejected.</param>
    public bool TryEnter(bool isExempt = false)
    {
        if (Interlocked.Increment(ref _count) <= Limit || isExempt) return true;
        Interlocked.Decrement(ref _count);
        return false;
    }

    /// <summary>Releases admitted requests that have completed or were abandoned.</summary>
    public void Leave(int count = 1) => Interlocked.Add(ref _count, -count);

    /// <summary>Records the latency of an admitted request. Sampling is sufficient.</summary>
    public void RecordLatency(long milliseconds) => _requests.RecordLatency(milliseconds, Count);

    /// <summary>Admits the bytes of a request, or returns false. Only large requests count.</summary>
    public bool TryTake(long bytes)
    {
        if (bytes < LargeBytes) return true;
        var others = Interlocked.Add(ref _bytes, bytes) - bytes;
        if (others == 0 || others + bytes <= _large.Limit) return true;
        Interlocked.Add(ref _bytes, -bytes);
        return false;
    }

    /// <summary>Releases admitted bytes.</summary>
    /// <param name="bytes">The size of the request.</param>
    /// <param name="milliseconds">Its latency; null if it was never fully received.</param>
    public void Return(long bytes, long? milliseconds = null)
    {
        if (bytes < LargeBytes) return;
        if (milliseconds is { } took) _large.RecordLatency(took, Bytes);
        Interlocked.Add(ref _bytes, -bytes);
    }
}
