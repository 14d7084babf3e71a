namespace AkkaKv.Node;

/// <summary>Divides memory among the large commands and transactions that a node is receiving or running. Thread-safe.</summary>
/// <remarks>
/// The size of a request is unknown until its end, so requests that grow together could exhaust the memory with none of them complete.
/// They therefore share only a small allowance. Those that need more join a queue, whose first request can always grow to the largest
/// size. It does not count toward the allowance, so it does not delay requests of moderate size.
/// </remarks>
/// <param name="account">Is charged for all bytes.</param>
/// <param name="allowanceBytes">The memory that the requests other than the first share. One of them may use half.</param>
internal sealed class LargeInputQueue(MemoryAccount account, long allowanceBytes)
{
    /// <summary>Guards itself and the changes of all shares.</summary>
    private readonly LinkedList<Share> _queue = [];

    public bool HasWaiters
    {
        get
        {
            lock (_queue) return _queue.Count > 1;
        }
    }

    /// <summary>Adds bytes to a share. Returns false if the caller must try again later; the share then has a place in the queue.</summary>
    public bool TryGrow(Share share, long bytes)
    {
        lock (_queue)
        {
            var allowanceUsed = account.Used - (_queue.First?.Value.Bytes ?? 0);
            if (share.Bytes + bytes > allowanceBytes / 2 || allowanceUsed + bytes > allowanceBytes)
            {
                share.Place ??= _queue.AddLast(share);
                if (share.Place != _queue.First) return false;
            }

            share.Bytes += bytes;
            account.Take(bytes);
            return true;
        }
    }

    /// <summary>Returns all of a share's bytes, and gives up its place.</summary>
    public void Release(Share share)
    {
        lock (_queue)
        {
            account.Return(share.Bytes);
            if (share.Place is { } place) _queue.Remove(place);
        }
    }

    /// <summary>The memory that one request has reserved. Only the queue changes it.</summary>
    internal sealed class Share
    {
        public long Bytes { get; set; }

        public LinkedListNode<Share>? Place { get; set; }
    }
}
