using System.Diagnostics.CodeAnalysis;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace AkkaKv.Node;

/// <summary>
/// Gives a dispatcher a <see cref="DedicatedExecutor"/>. The dispatcher's <c>executor</c> setting names this type, and its
/// <c>fork-join-executor</c> section sets the number of threads.
/// </summary>
internal sealed class DedicatedExecutorConfigurator(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    /// <inheritdoc/>
    public override ExecutorService Produce(string id)
    {
        var pool = Config.GetConfig("fork-join-executor");
        var scaled = (int)Math.Ceiling(Environment.ProcessorCount * pool.GetDouble("parallelism-factor"));
        var threads = Math.Min(Math.Max(scaled, pool.GetInt("parallelism-min")), pool.GetInt("parallelism-max"));
        return new DedicatedExecutor(
            id, Math.Max(1, threads), e => Prerequisites.EventStream.Publish(new Error(e, id, typeof(DedicatedExecutor), e.Message)));
    }
}

/// <summary>Runs a dispatcher's actors on dedicated threads that sleep as soon as they have no work.</summary>
/// <remarks>
/// A thread of Akka's fork-join executor yields the CPU dozens of times before it sleeps, which costs more than handling a heartbeat. The
/// queue needs no bound, because an actor's mailbox is queued at most once.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The threads use the semaphore after Shutdown has returned. It holds no descriptor.")]
internal sealed class DedicatedExecutor : ExecutorService
{
    private readonly Action<Exception> _onFailure;

    /// <summary>Released once for each thread subtracted from <see cref="_sleepers"/>. Unlike SemaphoreSlim, it never spins.</summary>
    private readonly Semaphore _wakeUps = new(0, int.MaxValue);

    /// <summary>Guards the following fields.</summary>
    private readonly Lock _gate = new();
    private readonly Queue<IRunnable> _queue = new();
    private int _sleepers;
    private bool _isShutDown;

    public DedicatedExecutor(string id, int threads, Action<Exception> onFailure)
        : base(id)
    {
        _onFailure = onFailure;
        // Linux keeps only the first 15 characters of a thread's name.
        var name = id[(id.LastIndexOf('.') + 1)..];
        for (var thread = 0; thread < threads; thread++) new Thread(Run) { IsBackground = true, Name = name }.UnsafeStart();
    }

    /// <inheritdoc/>
    public override void Execute(IRunnable run)
    {
        lock (_gate)
        {
            // The dispatcher handles this exception by creating a new executor.
            if (_isShutDown) throw new RejectedExecutionException($"The executor of {Id} has been shut down.");
            _queue.Enqueue(run);
            if (_sleepers == 0) return;
            _sleepers--;
        }

        _wakeUps.Release();
    }

    /// <summary>Stops the threads once they have run the queued work.</summary>
    public override void Shutdown()
    {
        lock (_gate)
        {
            _isShutDown = true;
            for (; _sleepers > 0; _sleepers--) _wakeUps.Release();
        }
    }

    private void Run()
    {
        while (true)
        {
            IRunnable? work;
            lock (_gate)
            {
                if (!_queue.TryDequeue(out work))
                {
                    if (_isShutDown) return;
                    _sleepers++;
                }
            }

            try
            {
                if (work is null) _wakeUps.WaitOne();
                else work.Run();
            }
            catch (Exception e)
            {
                _onFailure(e);
            }
        }
    }
}
