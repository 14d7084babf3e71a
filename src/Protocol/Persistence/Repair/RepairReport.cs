namespace AkkaKv.Protocol;

/// <summary>A number of actors, and the first few of them. Thread-safe.</summary>
internal sealed class ActorCount
{
    private const int ExampleLimit = 1000;

    private readonly List<string> _examples = [];

    public long Count { get; private set; }

    public IReadOnlyList<string> Examples => _examples;

    public void Add(string persistenceId)
    {
        lock (_examples)
        {
            Count++;
            if (_examples.Count < ExampleLimit) _examples.Add(persistenceId);
        }
    }
}

/// <summary>What the repair of one journal has changed, or in a dry run, would change. Thread-safe.</summary>
/// <param name="keyPrefix">The journal's key prefix.</param>
internal sealed class RepairReport(string keyPrefix)
{
    private readonly ActorCount[] _byOutcome = [.. Enum.GetValues<ActorOutcome>().Select(_ => new ActorCount())];
    private long _removedEvents;
    private long _rebuiltIndexes;

    public string KeyPrefix => keyPrefix;

    /// <summary>The number of actors that were checked.</summary>
    public long Actors => _byOutcome.Sum(actors => actors.Count);

    /// <summary>The actors whose events after the backup were removed, because the backup replaced their logs.</summary>
    public ActorCount RolledBack { get; } = new();

    /// <summary>The actors whose events got new offsets.</summary>
    public ActorCount Reindexed { get; } = new();

    /// <summary>The number of events behind gaps, or before a snapshot from which their actor continues.</summary>
    public long RemovedEvents => Interlocked.Read(ref _removedEvents);

    public long RebuiltIndexes => Interlocked.Read(ref _rebuiltIndexes);

    public bool HasChanges => Actors > this[ActorOutcome.Whole].Count || Reindexed.Count > 0 || RebuiltIndexes > 0;

    public ActorCount this[ActorOutcome outcome] => _byOutcome[(int)outcome];

    public void AddRemovedEvents(long events) => Interlocked.Add(ref _removedEvents, events);

    public void AddRebuiltIndex() => Interlocked.Increment(ref _rebuiltIndexes);
}
