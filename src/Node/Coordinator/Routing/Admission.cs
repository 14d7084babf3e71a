namespace AkkaKv.Node;

/// <summary>
/// Limits the client requests under way at a node to as many as it can answer soon. Others are refused at once, before any work is done for them.
/// </summary>
/// <remarks>
/// <para>A fixed number would have to fit the slowest disk and the smallest machine. If requests wait longer than their clients do, a node is
/// busy only with requests whose clients have given up. So the limit adapts to the time that requests take (<see cref="AdaptiveLimit"/>).</para>
/// <para>A few large values are as much work as thousands of small ones, so their bytes have a limit of their own. It is checked before a value
/// is read from its connection. Any thread.</para>
/// </remarks>
internal sealed class Admission
{
    /// <summary>The limit never falls below this, or the maximum if that is lower: slow requests may be waiting for another node.</summary>
    public const int Least = 256;

    /// <summary>Requests from this size on count towards the limit in bytes.</summary>
    public const int LargeBytes = 16 * 1024;

    private const long LeastBytes = 2 * 1024 * 1024;

    /// <summary>How many times longer than others a large request may take.</summary>
    private const int LargeFactor = 5;

    private readonly AdaptiveLimit _requests;
    private readonly AdaptiveLimit _large;
    private int _count;
    private long _bytes;

    /// <summary>Starts at the highest limits.</summary>
    /// <param name="maximum">The highest limit of requests.</param>
    /// <param name="queueTime">How long the fastest request of an interval may take.</param>
    /// <param name="time">The clock, monotonic.</param>
    /// <param name="bytesLimit">The highest limit of bytes in large requests. A single one is taken whatever its size.</param>
    public Admission(int maximum, TimeSpan queueTime, TimeProvider time, long bytesLimit = 1L << 40)
    {
        _requests = new AdaptiveLimit(Least, maximum, queueTime, time);
        _large = new AdaptiveLimit(LeastBytes, bytesLimit, LargeFactor * queueTime, time);
    }

    /// <summary>Requests under way.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>The present limit of requests.</summary>
    public int Limit => (int)_requests.Limit;

    /// <summary>Bytes of the large requests under way.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>True if the next request would be refused.</summary>
    public bool IsFull => Count >= Limit || Bytes >= _large.Limit;

    /// <summary>Admits a request; false if it must be refused.</summary>
    public bool TryEnter()
    {
        if (Interlocked.Increment(ref _count) <= Limit) return true;
        Interlocked.Decrement(ref _count);
        return false;
    }

    /// <summary>Admitted requests have been answered or given up.</summary>
    public void Leave(int count = 1) => Interlocked.Add(ref _count, -count);

    /// <summary>Notes how long an admitted request took. A sample of the requests is enough.</summary>
    public void Note(long milliseconds) => _requests.Note(milliseconds, Count);

    /// <summary>Admits the bytes of a request; false if it must be refused. Only large requests count.</summary>
    public bool TryTake(long bytes)
    {
        if (bytes < LargeBytes) return true;
        var others = Interlocked.Add(ref _bytes, bytes) - bytes;
        if (others == 0 || others + bytes <= _large.Limit) return true;
        Interlocked.Add(ref _bytes, -bytes);
        return false;
    }

    /// <summary>A request whose bytes were admitted has been answered or given up.</summary>
    /// <param name="bytes">Its bytes.</param>
    /// <param name="milliseconds">How long the node had it; null if it never arrived whole.</param>
    public void Return(long bytes, long? milliseconds = null)
    {
        if (bytes < LargeBytes) return;
        if (milliseconds is { } took) _large.Note(took, Bytes);
        Interlocked.Add(ref _bytes, -bytes);
    }
}
