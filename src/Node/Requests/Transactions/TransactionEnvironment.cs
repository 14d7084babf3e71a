using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The node services that transactions use. Any event loop may call them, and they complete on it.</summary>
/// <param name="Cluster">Sends the steps that never wait for an intent.</param>
/// <param name="WaitingCluster">Sends the other steps. It has its own window, so that they cannot hold up the first kind.</param>
/// <param name="EnableAsync">Makes the ring require <see cref="NodeFeature.Transactions"/>. Returns the failure, if any.</param>
internal sealed record TransactionEnvironment(
    IClusterClient Cluster, IClusterClient WaitingCluster, Func<Task<RequestFailure?>> EnableAsync)
{
    public Func<Guid> NewId { get; init; } = Guid.NewGuid;

    public NodeMeters Meters { get; init; } = NodeMeters.Unobserved;

    public MemoryAccountant Memory { get; init; } = MemoryAccountant.Unlimited();

    /// <summary>Shared with the queues of single keys.</summary>
    public KeyScheduler Scheduler { get; init; } = new(OneLoop.Instance);

    public IEventLoops Loops => Scheduler.Loops;

    public CollectionLimits Collections { get; init; } = new();

    public SizeRules Sizes { get; init; } = new();

    /// <summary>The same on all nodes.</summary>
    public GlobalKeyCopies Copies { get; init; } = GlobalKeyCopies.Default;

    /// <summary>Where large transactions create their temporary files.</summary>
    public string SpillDirectory { get; init; } = Path.GetTempPath();

    /// <summary>Waits for a task that another thread completes, and continues on the calling loop. It never throws.</summary>
    public required Func<Task, ValueTask> JoinThreadAsync { get; init; }

    /// <summary>Returns a token that is canceled once the calling loop has stopped. It ends the threads that wait for it.</summary>
    public required Func<CancellationToken> CallingLoopStopped { get; init; }

    /// <summary>Tells the operator about a rejected request. It receives the name of the limit and the error. Thread-safe.</summary>
    public Action<string, string> OnLimitExceeded { get; init; } = (_, _) => { };

    /// <summary>Tells whether a restore may have replaced a transaction's writes.</summary>
    public Func<ReplacedWrites, Task<bool>> MayRestoreHaveUndoneAsync { get; init; } = _ => Task.FromResult(false);

    /// <summary>Receives an unexpected exception of background work.</summary>
    public required Action<Exception> Report { get; init; }

    /// <summary>Monotonic milliseconds.</summary>
    public long Now => Cluster.Now;

    /// <summary>Unix time in milliseconds.</summary>
    public long WallTime => Cluster.Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>The deadline of work that starts now, and for which no client waits.</summary>
    public long DefaultDeadline => Cluster.DefaultDeadline;

    /// <summary>Lets a task run without waiting for it.</summary>
    public void Detach(Task task) => _ = ObserveAsync(task);

    private async Task ObserveAsync(Task task)
    {
        try
        {
            await task.ConfigureAwait(false);
        }
        catch (Exception e)
        {
            Report(e);
        }
    }
}
