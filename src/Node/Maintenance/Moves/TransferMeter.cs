namespace AkkaKv.Node;

/// <summary>Measures the rate at which a node receives data, over the last ten seconds. Thread-safe.</summary>
internal sealed class TransferMeter
{
    private const long WindowMilliseconds = 10_000;
    private const long SampleMilliseconds = 250;

    private readonly Lock _gate = new();
    private readonly Queue<(long At, long Bytes)> _samples = new();
    private long _bytes;
    private long _sampledAt;

    public void Add(long bytes) => Interlocked.Add(ref _bytes, bytes);

    /// <summary>Starts a new measurement.</summary>
    public void Reset()
    {
        lock (_gate)
        {
            _samples.Clear();
            Interlocked.Exchange(ref _bytes, 0);
        }
    }

    /// <summary>Returns the recent rate in bytes per second. Call it regularly, because it also records the samples.</summary>
    /// <param name="now">The monotonic time in milliseconds.</param>
    public long Sample(long now)
    {
        lock (_gate)
        {
            var bytes = Interlocked.Read(ref _bytes);
            // The time before the first byte, such as the wait for a lane, says nothing about the rate.
            if (bytes == 0) _samples.Clear();
            if (_samples.Count == 0 || now - _sampledAt >= SampleMilliseconds) _samples.Enqueue((_sampledAt = now, bytes));
            while (_samples.Count > 1 && now - _samples.Peek().At > WindowMilliseconds) _samples.Dequeue();
            var oldest = _samples.Peek();
            return now > oldest.At ? (bytes - oldest.Bytes) * 1000 / (now - oldest.At) : 0;
        }
    }
}
