using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The keys on which this node's transactions have had a conflict in the current period of one second. Thread-safe.</summary>
internal sealed class ContendedKeys(TransactionEnvironment environment)
{
    private const int PeriodMilliseconds = 1_000;
    private const int Limit = 1_024;

    private readonly Lock _gate = new();
    private readonly HashSet<ReadOnlyMemory<byte>> _keys = new(KeyComparer.Instance);
    private long _periodEnd;

    /// <summary>Raised for each conflict, on the loop that had it.</summary>
    public event Action<ReadOnlyMemory<byte>>? Added;

    public void Add(ReadOnlyMemory<byte> key)
    {
        Added?.Invoke(key);
        lock (_gate)
        {
            if (environment.Now >= _periodEnd || _keys.Count == Limit)
            {
                _keys.Clear();
                Volatile.Write(ref _periodEnd, environment.Now + PeriodMilliseconds);
            }

            _keys.Add(key.ToArray());
        }
    }

    /// <summary>Returns the lowest, so that competing nodes tend to choose the same; empty if none is contended.</summary>
    public ReadOnlyMemory<byte> FindAmong(IEnumerable<ReadOnlyMemory<byte>> keys)
    {
        if (environment.Now >= Volatile.Read(ref _periodEnd)) return default;
        lock (_gate) return keys.Where(_keys.Contains).DefaultIfEmpty().Min(KeyComparer.Instance);
    }
}
