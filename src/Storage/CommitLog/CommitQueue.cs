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
    /// <summary>Enough for a few callers that each have one commit in flight.</summary>
    private const int SpareLimit = 16;

    private readonly WakeSignal _arrived = new();

    /// <summary>Guards the following fields.</summary>
    private readonly Lock _gate = new();
    private readonly Queue<Commit> _waiting = new();
    private readonly Stack<Commit> _spares = new();
    private Exception? _readOnlyCause;
    private long _bytes;
    private long _rejections;
    private bool _closed;

    /// <summary>True if the log thread found the queue empty, and no thread has undertaken to wake it yet.</summary>
    private bool _mustWake;

    /// <summary>The size of the queued requests.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The number of requests rejected because the queue was full.</summary>
    public long Refusals => Volatile.Read(ref _rejections);

    /// <summary>Queues a commit, or fails it immediately if the store is read-only or the queue is full or closed.</summary>
    public void Enqueue(Commit commit)
    {
        bool mustWake;
        lock (_gate)
        {
            Add(commit);
            (mustWake, _mustWake) = (_mustWake, false);
        }

        if (mustWake)
            _arrived.Set();
    }

    /// <summary>Queues a batch that completes through a callback. Reuses an earlier request if possible.</summary>
    public void Enqueue(WriteBatch batch, Action<Exception?> completed)
    {
        Commit? spare;
        lock (_gate)
            _spares.TryPop(out spare);
        spare?.Reset(batch, completed);
        Enqueue(spare ?? new Commit(batch, completed));
    }

    /// <summary>
    /// Waits for commits and replaces the previous, finished <paramref name="group"/> with the next: batches totaling up to
    /// <paramref name="groupBytes"/>, one larger batch, or one other request. The group is empty on timeout. Returns false once the queue
    /// is closed and empty.
    /// </summary>
    public bool TakeGroup(List<Commit> group, long groupBytes, TimeSpan timeout)
    {
        do
        {
            lock (_gate)
            {
                Recycle(group);
                _mustWake = _waiting.Count == 0 && !_closed;
                if (!_mustWake)
                    return Dequeue(group, groupBytes);
            }
        }
        while (_arrived.Wait(timeout));

        return true;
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
            _closed = true;
        _arrived.Set();
    }

    private void Add(Commit commit)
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
        }
    }

    private bool Dequeue(List<Commit> group, long groupBytes)
    {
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

    private void Recycle(List<Commit> group)
    {
        foreach (var commit in group)
        {
            if (commit.IsReusable && _spares.Count < SpareLimit)
            {
                commit.Reset(batch: null, completed: null);
                _spares.Push(commit);
            }
        }

        group.Clear();
    }
}
