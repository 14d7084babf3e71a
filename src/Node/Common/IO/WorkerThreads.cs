using System.Diagnostics.CodeAnalysis;

namespace AkkaKv.Node;

/// <summary>Runs work in order on dedicated threads, which start on demand and sleep as soon as they have no work. Thread-safe.</summary>
/// <remarks>Unlike the thread pool, it starts a thread at once if all others are blocked. The callers must bound the queue.</remarks>
/// <param name="name">The name of the threads. Linux keeps only its first 15 characters.</param>
/// <param name="threadLimit">The maximum number of threads.</param>
/// <param name="onFailure">Receives the exceptions of the work; null to let them end the process, as on the thread pool.</param>
[SuppressMessage("Design", "CA1001", Justification = "The threads use the semaphore after Stop has returned. It holds no descriptor.")]
internal sealed class WorkerThreads(string name, int threadLimit, Action<Exception>? onFailure = null)
{
    /// <summary>Released once for each thread subtracted from <see cref="_sleepers"/>. Unlike SemaphoreSlim, it never spins.</summary>
    private readonly Semaphore _wakeUps = new(0, int.MaxValue);

    /// <summary>Guards the following fields.</summary>
    private readonly Lock _gate = new();
    private readonly Queue<IThreadPoolWorkItem> _queue = new();
    private int _threads;
    private int _sleepers;
    private bool _isStopped;

    /// <summary>For the reads that requests wait for. Scans and other work on the thread pool therefore cannot delay them.</summary>
    public static WorkerThreads DiskReaders { get; } = new("akkakv-read", threadLimit: 512);

    /// <summary>Queues work. Returns false after <see cref="Stop"/>.</summary>
    public bool TryRun(IThreadPoolWorkItem work)
    {
        bool hasSleeper;
        lock (_gate)
        {
            if (_isStopped) return false;
            _queue.Enqueue(work);
            hasSleeper = _sleepers > 0;
            if (hasSleeper) _sleepers--;
            else if (_threads < threadLimit) _threads++;
            else return true;
        }

        if (hasSleeper) _wakeUps.Release();
        else new Thread(Run) { IsBackground = true, Name = name }.UnsafeStart();
        return true;
    }

    /// <summary>Stops the threads once they have run the queued work.</summary>
    public void Stop()
    {
        lock (_gate)
        {
            _isStopped = true;
            for (; _sleepers > 0; _sleepers--) _wakeUps.Release();
        }
    }

    private void Run()
    {
        while (true)
        {
            IThreadPoolWorkItem? work;
            lock (_gate)
            {
                if (!_queue.TryDequeue(out work))
                {
                    if (_isStopped) return;
                    _sleepers++;
                }
            }

            try
            {
                if (work is null) _wakeUps.WaitOne();
                else work.Execute();
            }
            catch (Exception e) when (onFailure is not null)
            {
                onFailure(e);
            }
        }
    }
}
