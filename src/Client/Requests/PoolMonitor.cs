namespace AkkaKv.Protocol;

/// <summary>Detects a starved thread pool by how long a work item stays queued. Used only by the client's loop.</summary>
internal sealed class PoolMonitor : IThreadPoolWorkItem
{
    private const int StarvedAfterMilliseconds = 100;

    private volatile bool _isQueued;
    private long _queuedAt;

    public bool IsStarved => _isQueued && Environment.TickCount64 - _queuedAt >= StarvedAfterMilliseconds;

    /// <summary>Queues the work item, unless it is still queued.</summary>
    public void Probe()
    {
        if (_isQueued) return;
        _queuedAt = Environment.TickCount64;
        _isQueued = true;
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    void IThreadPoolWorkItem.Execute() => _isQueued = false;
}
