namespace AkkaKv.Storage;

/// <summary>
/// Passes requests from callers to the log thread in FIFO order. Commits that arrive while one group is being synced form the next group,
/// so more writers means more commits per sync.
/// </summary>
/// <remarks>
/// The queue references its callers' batches without copying them. Its size is bounded in bytes, and a request that exceeds the bound is
/// rejected before anything is written. Waiting for capacity would not bound memory: a caller that does not await its tasks would
/// accumulate the same batches outside the queue.
/// </remarks>
/// <param name="limitBytes">The size limit. An empty queue accepts one request of any size.</param>
internal sealed class CommitQueue(long limitBytes)
{
    private readonly object _gate = new();
    private readonly Queue<Commit> _waiting = new();
    private Exception? _readOnlyCause;
    private long _bytes;
    private long _rejections;
    private bool _closed;

    /// <summary>The size of the queued requests.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The number of requests rejected because the queue was full.</summary>
    public long Refusals => Volatile.Read(ref _rejections);

    /// <summary>Queues a commit, or fails it immediately if the store is read-only or the queue is full or closed.</summary>
    public void Enqueue(Commit commit)
    {
        lock (_gate)
        {
            if (_closed)
            {
                commit.Fail(new ObjectDisposedException(nameof(LsmStore)));
            }
            else if (_readOnlyCause is not null)
            {
                commit.Fail(new StorageReadOnlyException(_readOnlyCause));
            }
            else if (_waiting.Count > 0 && _bytes + commit.QueuedBytes > limitBytes)
            {
                _rejections++;
                commit.Fail(new CommitQueueFullException(_bytes, limitBytes));
            }
            else
            {
                _bytes += commit.QueuedBytes;
                _waiting.Enqueue(commit);
                if (_waiting.Count == 1)
                    Monitor.Pulse(_gate);
            }
        }
    }

    /// <summary>
    /// Waits for commits and moves the next group to <paramref name="group"/>: batches totaling up to <paramref name="groupBytes"/>, one
    /// larger batch, or one other request. The group is empty on timeout. Returns false once the queue is closed and empty.
    /// </summary>
    public bool TakeGroup(List<Commit> group, long groupBytes, TimeSpan timeout)
    {
        lock (_gate)
        {
            while (_waiting.Count == 0 && !_closed)
            {
                if (!Monitor.Wait(_gate, timeout))
                    return true;
            }

            var bytes = 0L;
            while (_waiting.TryPeek(out var next))
            {
                // Any other request counts as a full group, so it runs alone.
                bytes += next.Batch?.ByteSize ?? groupBytes;
                if (group.Count > 0 && bytes > groupBytes)
                    break;
                _bytes -= next.QueuedBytes;
                group.Add(_waiting.Dequeue());
            }

            return group.Count > 0;
        }
    }

    /// <summary>Fails all queued and future requests.</summary>
    public void Refuse(Exception cause)
    {
        lock (_gate)
        {
            _readOnlyCause ??= cause;
            while (_waiting.TryDequeue(out var commit))
                commit.Fail(new StorageReadOnlyException(_readOnlyCause));
            _bytes = 0;
        }
    }

    /// <summary>Rejects new requests. Queued requests are still processed.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _closed = true;
            Monitor.Pulse(_gate);
        }
    }
}
