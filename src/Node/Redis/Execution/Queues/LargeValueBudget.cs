using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Bounds the large values that batches keep in memory, and send to replicas, until their commit. Thread-safe.</summary>
/// <remarks>
/// <para>The limit is low because a lane sends large records one at a time. More writes in flight would not finish sooner. They would
/// overflow the lane's queue or time out in it, and their outcomes would be unknown. Here they wait before their timeout begins.</para>
/// <para>A value's size is known only once it has been read or computed. A batch that then gets no share drops the value, waits for a share
/// that fits any value, and starts over. Batches with small values never use the budget.</para>
/// <para>A batch that waits holds neither a share nor an intent, and one that holds a share waits for no key's queue, so they cannot
/// deadlock. Shares are granted in order, so no batch starves.</para>
/// </remarks>
internal sealed class LargeValueBudget
{
    /// <summary>The highest setting of <c>akkakv.limits.value-bytes</c>.</summary>
    public const int LargestValueBytes = 1024 * 1024;

    /// <summary>Half of the default queue of a lane, which also carries the responses to its peer's writes.</summary>
    private const long BytesPerLoop = 4 * 1024 * 1024;

    /// <summary>A stage sends both the old value and the new one, and the resolve sends the new one again.</summary>
    private const int CopiesInTransaction = 3;

    private readonly MemoryAccount _bytes;
    private readonly Lock _gate = new();
    private readonly Queue<(int Bytes, TaskCompletionSource Granted)> _waiting = new();

    /// <param name="memory">The node's request memory.</param>
    /// <param name="loops">The number of event loops, each of which has its own lanes.</param>
    public LargeValueBudget(MemoryAccountant memory, int loops)
    {
        // A small part of the shared limit, because consensus copies a value several times, and the old value too.
        _bytes = memory.Open("large-values", Math.Clamp(memory.Limit / 16, LargestValueBytes, loops * BytesPerLoop));
    }

    public long UsedBytes => _bytes.Used;

    public int WaitingCount => _waiting.Count;

    /// <summary>Enlarges a batch's share, if necessary, so that it covers a value. Returns false if the batch must wait.</summary>
    public bool TryCover(ref int shareBytes, int valueBytes)
    {
        if (valueBytes < TimeSlice.LargeValueBytes || valueBytes <= shareBytes || shareBytes == LargestValueBytes) return true;
        var wanted = ShareFor(valueBytes);
        if (!TryTake(wanted - shareBytes)) return false;

        shareBytes = wanted;
        return true;
    }

    /// <summary>Waits for a share that covers any value, and returns its size. The caller must hold no share.</summary>
    public ValueTask<int> WaitForShareAsync() => TakeAsync(LargestValueBytes);

    /// <summary>Waits for the share of a transaction, and returns its size. One that is blocked leaves room for other batches.</summary>
    /// <param name="valueBytes">The total size of the large values that it writes.</param>
    public ValueTask<int> WaitForTransactionShareAsync(long valueBytes) =>
        TakeAsync((int)Math.Min(CopiesInTransaction * valueBytes, _bytes.Limit * 3 / 4));

    /// <summary>Returns the part of a share that a value does not need.</summary>
    public void Shrink(ref int shareBytes, int valueBytes)
    {
        var spareBytes = shareBytes - ShareFor(valueBytes);
        if (spareBytes <= 0) return;

        shareBytes -= spareBytes;
        _bytes.Return(spareBytes);
        lock (_gate) Grant();
    }

    public void Release(ref int shareBytes) => Shrink(ref shareBytes, valueBytes: 0);

    /// <summary>The margin lets a value grow between its read and its commit.</summary>
    private static int ShareFor(int valueBytes) => Math.Min(2 * valueBytes, LargestValueBytes);

    private bool TryTake(int bytes)
    {
        lock (_gate)
        {
            if (_waiting.Count > 0 || !_bytes.HasRoomFor(bytes)) return false;
            _bytes.Take(bytes);
            return true;
        }
    }

    /// <summary>Completes on the calling loop.</summary>
    private async ValueTask<int> TakeAsync(int bytes)
    {
        Invariant.Assert(bytes <= _bytes.Limit);
        if (bytes == 0 || TryTake(bytes)) return bytes;

        var loop = LoopAwaiters.CallingLoop;
        var granted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            _waiting.Enqueue((bytes, granted));
            Grant();
        }

        await granted.Task.ConfigureAwait(false);
        await loop.Resume();
        return bytes;
    }

    private void Grant()
    {
        while (_waiting.TryPeek(out var next) && _bytes.HasRoomFor(next.Bytes))
        {
            _waiting.Dequeue();
            _bytes.Take(next.Bytes);
            next.Granted.SetResult();
        }
    }
}
