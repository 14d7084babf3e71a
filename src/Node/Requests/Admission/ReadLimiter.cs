using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Limits the concurrent listings and multi-key reads of HTTP clients so that their responses fit in memory. A response's size is not known
/// in advance, so the limit adapts to the size of recent responses. With small values, no read waits. With large values, reads beyond the
/// capacity are queued. Thread-safe.
/// </summary>
internal sealed class ReadLimiter
{
    /// <summary>The number of concurrent reads that is always allowed, regardless of response size.</summary>
    private const int MinimumReads = 8;

    /// <summary>The number of concurrent reads allowed before any response size is known.</summary>
    private const int InitialReads = 256;

    private readonly long _limit;
    private readonly Lock _gate = new();
    private readonly Queue<TaskCompletionSource> _waiting = new();
    private int _reading;

    /// <summary>The estimated response size in bytes. It rises quickly on a large response and decays slowly on small ones.</summary>
    private long _estimate;

    /// <param name="limit">The budget, in bytes, for the estimated total size of all responses.</param>
    public ReadLimiter(long limit) => (_limit, _estimate) = (limit, limit / InitialReads);

    private bool HasCapacity => _reading < ReadsWithin(_limit);

    /// <summary>The number of concurrent reads whose responses are expected to fit in a budget. All listeners use this rule.</summary>
    public int ReadsWithin(long budgetBytes, int minimum = MinimumReads) =>
        (int)Math.Clamp(budgetBytes / Math.Max(1, Volatile.Read(ref _estimate)), minimum, int.MaxValue);

    /// <summary>Waits for capacity for one read; false on timeout. The queue is bounded by the number of HTTP clients.</summary>
    public ValueTask<bool> TryEnterAsync(TimeSpan timeout)
    {
        lock (_gate)
        {
            if (HasCapacity)
            {
                _reading++;
                return ValueTask.FromResult(true);
            }

            var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Enqueue(waiter);
            return new ValueTask<bool>(WaitAsync(waiter, timeout));
        }
    }

    /// <summary>Updates the estimate with a response's size, and returns that size in bytes.</summary>
    public long RecordResponse(ClientReply response)
    {
        var bytes = MessageSizes.BytesOf(response);
        // Every event loop calls this for every read. The estimate rarely changes, and needs no lock then.
        if (CorrectionFor(bytes) == 0) return bytes;
        lock (_gate) _estimate += CorrectionFor(bytes);
        return bytes;
    }

    /// <summary>Ends a read and admits waiting ones.</summary>
    public void Leave()
    {
        lock (_gate)
        {
            _reading--;
            while (HasCapacity && _waiting.TryDequeue(out var next))
            {
                if (next.TrySetResult()) _reading++;
            }
        }
    }

    private long CorrectionFor(long responseBytes)
    {
        var difference = responseBytes - Volatile.Read(ref _estimate);
        return difference > 0 ? (difference + 1) / 2 : difference / 16;
    }

    private static async Task<bool> WaitAsync(TaskCompletionSource waiter, TimeSpan timeout)
    {
        try
        {
            await waiter.Task.WaitAsync(timeout).ConfigureAwait(false);
            return true;
        }
        catch (TimeoutException)
        {
            // The read may have been admitted just as it timed out. It then holds a slot and must proceed.
            return !waiter.TrySetCanceled();
        }
    }
}
