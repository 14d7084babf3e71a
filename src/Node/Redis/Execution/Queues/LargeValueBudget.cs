using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Bounds the large values that batches keep in memory until their commit. Thread-safe.</summary>
/// <remarks>
/// <para>A value's size is known only once it has been read or computed. A batch that then gets no share drops the value, waits for a share
/// that fits any value, and starts over. Batches with small values never use the budget.</para>
/// <para>A batch that waits holds no share, and one that holds a share waits for no other batch, so they cannot deadlock. Shares are
/// granted in order, so no batch starves.</para>
/// </remarks>
internal sealed class LargeValueBudget(MemoryAccountant memory)
{
    /// <summary>The highest setting of <c>akkakv.limits.value-bytes</c>.</summary>
    public const int LargestShareBytes = 1024 * 1024;

    private const int BytesLimit = 64 * 1024 * 1024;

    /// <summary>A small part of the shared limit, because consensus copies a value several times, and the old value too.</summary>
    private readonly MemoryAccount _bytes = memory.Open("large-values", Math.Clamp(memory.Limit / 8, LargestShareBytes, BytesLimit));
    private readonly Lock _gate = new();
    private readonly Queue<TaskCompletionSource> _waiting = new();

    public long UsedBytes => _bytes.Used;

    public int WaitingCount => _waiting.Count;

    /// <summary>Enlarges a batch's share, if necessary, so that it covers a value. Returns false if the batch must wait.</summary>
    public bool TryCover(ref int shareBytes, int valueBytes)
    {
        if (valueBytes < TimeSlice.LargeValueBytes || valueBytes <= shareBytes || shareBytes == LargestShareBytes) return true;
        // The margin lets a value grow between its read and its commit.
        var wanted = Math.Min(2 * valueBytes, LargestShareBytes);
        lock (_gate)
        {
            if (_waiting.Count > 0 || !_bytes.HasRoomFor(wanted - shareBytes)) return false;
            _bytes.Take(wanted - shareBytes);
        }

        shareBytes = wanted;
        return true;
    }

    /// <summary>Waits for the largest share, and returns its size. The caller must hold no share.</summary>
    public async ValueTask<int> WaitForShareAsync(EventLoop loop)
    {
        var granted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            _waiting.Enqueue(granted);
            Grant();
        }

        await granted.Task.ConfigureAwait(false);
        await loop.Resume();
        return LargestShareBytes;
    }

    public void Release(ref int shareBytes)
    {
        if (shareBytes == 0) return;
        _bytes.Return(shareBytes);
        shareBytes = 0;
        lock (_gate) Grant();
    }

    private void Grant()
    {
        while (_bytes.HasRoomFor(LargestShareBytes) && _waiting.TryDequeue(out var next))
        {
            _bytes.Take(LargestShareBytes);
            next.SetResult();
        }
    }
}
