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
internal sealed class DedicatedExecutor(string id, int threads, Action<Exception> onFailure) : ExecutorService(id)
{
    private readonly WorkerThreads _threads = new(id[(id.LastIndexOf('.') + 1)..], threads, onFailure);

    /// <inheritdoc/>
    public override void Execute(IRunnable run)
    {
        // The dispatcher handles this exception by creating a new executor.
        if (!_threads.TryRun(run)) throw new RejectedExecutionException($"The executor of {Id} has been shut down.");
    }

    /// <inheritdoc cref="WorkerThreads.Stop"/>
    public override void Shutdown() => _threads.Stop();
}
