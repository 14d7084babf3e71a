namespace AkkaKv.Protocol;

/// <summary>Completes requests on its own thread while the pool is starved, because the pool's threads may be waiting for them.</summary>
/// <remarks>Each batch also stays queued on the pool, which takes over if a continuation blocks this thread. Thread-safe.</remarks>
internal sealed class StandbyCompleter
{
    /// <summary>The batches from the oldest unfinished one on. Its lock also guards the fields below.</summary>
    private readonly Queue<CompletionBatch> _batches = new();
    private bool _isActive;
    private bool _hasThread;

    public bool HasWork
    {
        get
        {
            lock (_batches)
            {
                DropFinished();
                return _batches.Count > 0;
            }
        }
    }

    public void Add(CompletionBatch batch)
    {
        lock (_batches)
        {
            DropFinished();
            _batches.Enqueue(batch);
            if (_hasThread) Monitor.Pulse(_batches);
        }
    }

    /// <summary>Starts or ends the thread.</summary>
    public void SetActive(bool isActive)
    {
        lock (_batches)
        {
            _isActive = isActive;
            if (_hasThread) Monitor.Pulse(_batches);
            if (_hasThread || !isActive) return;
            _hasThread = true;
        }

        new Thread(Run) { Name = "akkakv-standby", IsBackground = true }.UnsafeStart();
    }

    private void Run()
    {
        while (Take() is { } batch) batch.CompleteRemaining();
    }

    private CompletionBatch? Take()
    {
        lock (_batches)
        {
            while (_isActive)
            {
                if (_batches.TryDequeue(out var batch)) return batch;
                Monitor.Wait(_batches);
            }

            _hasThread = false;
            return null;
        }
    }

    private void DropFinished()
    {
        while (_batches.TryPeek(out var batch) && !batch.HasRemaining) _batches.Dequeue();
    }
}
