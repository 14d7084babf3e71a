namespace AkkaKv.Node;

/// <summary>What the attempts of one event loop use. All loops share these services, except where noted.</summary>
internal sealed record CommitServices
{
    private const long HeldBytesLimit = 64 * 1024 * 1024;

    /// <summary>Creates the services of the first loop.</summary>
    public CommitServices(TransactionEnvironment environment)
    {
        Environment = environment;
        Steps = new StepSender(environment);
        Decisions = new DecisionPool(environment, Steps);
        Snapshot = new SnapshotReader(environment, Steps);
        Contended = new ContendedKeys(environment);
        Pages = new PageCache(environment.Collections);
        Values = environment.Memory.Open("transaction-values", HeldBytesLimit);
        LargeSlots = new LargeSlots(environment);
        Activity = new LargeActivity(environment, Steps);
    }

    /// <summary>The index of the loop.</summary>
    public int Loop { get; private init; }

    public TransactionEnvironment Environment { get; }

    public StepSender Steps { get; }

    /// <summary>The loop's own.</summary>
    public DecisionPool Decisions { get; private init; }

    /// <summary>The loop's own.</summary>
    public SnapshotReader Snapshot { get; private init; }

    public ContendedKeys Contended { get; }

    public RecentValues Recent { get; } = new();

    public PageCache Pages { get; }

    /// <summary>The memory of the values that running attempts have read or will write.</summary>
    public MemoryAccount Values { get; }

    public LargeSlots LargeSlots { get; }

    public LargeActivity Activity { get; }

    public CommitServices ForLoop(int loop) => loop == Loop ? this : this with
    {
        Loop = loop,
        Decisions = new DecisionPool(Environment, Steps),
        Snapshot = new SnapshotReader(Environment, Steps),
    };
}
