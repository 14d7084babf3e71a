namespace AkkaKv.Node;

/// <summary>What the attempts of one node share.</summary>
internal sealed class CommitServices(TransactionEnvironment environment, StepSender steps)
{
    private const long HeldBytesLimit = 64 * 1024 * 1024;

    public TransactionEnvironment Environment => environment;

    public StepSender Steps => steps;

    public DecisionPool Decisions { get; } = new(environment, steps);

    public SnapshotMarker Snapshot { get; } = new(environment, steps);

    public ContendedKeys Contended { get; } = new(environment);

    public RecentValues Recent { get; } = new();

    public PageCache Pages { get; } = new(environment.Collections);

    /// <summary>The memory of the values that running attempts have read or will write.</summary>
    public MemoryAccount Values { get; } = environment.Memory.Open("transaction-values", HeldBytesLimit);
}
