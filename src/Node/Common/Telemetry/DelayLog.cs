using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a step of a request has waited for. Where delays overlap, a later value is the more specific cause.</summary>
internal enum DelayKind : byte
{
    /// <summary>An attempt that had to be repeated, or the pause before the next one.</summary>
    Retry,

    /// <summary>Another transaction or writer.</summary>
    Conflict,

    /// <summary>A replica's response.</summary>
    Replica,

    /// <summary>A sync or a read of a store.</summary>
    Disk,
}

/// <summary>A period in which work on a key has waited.</summary>
/// <param name="Kind">The cause.</param>
/// <param name="From">Unix milliseconds.</param>
/// <param name="Until">Unix milliseconds.</param>
/// <param name="Replica">The ID of the replica that was awaited; 0 for none.</param>
internal readonly record struct Delay(DelayKind Kind, long From, long Until, ulong Replica = 0);

/// <summary>A node's recent long waits, from which the slow log explains a request afterward. Thread-safe.</summary>
/// <remarks>
/// Requests share Paxos rounds, transactions and syncs, so a wait has no single owner. It is therefore recorded under its key and its time,
/// and a request that is fast costs one comparison at each step.
/// </remarks>
/// <param name="shortestMilliseconds">Shorter waits are ignored.</param>
/// <param name="time">The wall clock.</param>
internal sealed class DelayLog(long shortestMilliseconds, TimeProvider time)
{
    private const int KeyCapacity = 16_384;
    private const int DiskCapacity = 512;
    private const int CountedSeconds = 60;

    private readonly Lock _gate = new();
    private readonly Queue<Delay> _ofDisk = new();

    /// <summary>The number of waits for the disk that ended in each recent second, including those that the queue has dropped.</summary>
    private readonly (long Second, int Count)[] _diskCounts = new (long, int)[CountedSeconds + 1];

    /// <summary>A ring buffer that grows to its capacity.</summary>
    private readonly List<KeyDelay> _ofKeys = [];
    private long _added;

    public static DelayLog Off { get; } = new(long.MaxValue, TimeProvider.System);

    private long Now => time.GetUtcNow().ToUnixTimeMilliseconds();

    public bool IsLong(long milliseconds) => milliseconds >= shortestMilliseconds;

    /// <summary>Records a wait that has just ended. A listing has the empty key.</summary>
    public void Record(DelayKind kind, ReadOnlySpan<byte> key, long milliseconds, ReplicaId replica = default)
    {
        if (IsLong(milliseconds)) Add(key, new Delay(kind, Now - milliseconds, Now, replica.Value));
    }

    /// <summary>Records a wait that has just ended, under each key of a request.</summary>
    public void Record(DelayKind kind, IProtocolMessage request, long milliseconds, ReplicaId replica = default)
    {
        if (!IsLong(milliseconds)) return;
        // Under overload, this runs for most requests, so the common case must not allocate.
        if (RequestKeys.OnlyKeyOf(request) is { IsEmpty: false } only)
        {
            Record(kind, only.Span, milliseconds, replica);
            return;
        }

        foreach (var key in RequestKeys.Of(request).DefaultIfEmpty()) Record(kind, key.Span, milliseconds, replica);
    }

    /// <summary>Records a backoff that is about to begin.</summary>
    public void RecordBackoff(ReadOnlySpan<byte> key, long milliseconds)
    {
        if (IsLong(milliseconds)) Add(key, new Delay(DelayKind.Retry, Now, Now + milliseconds));
    }

    /// <summary>Records a sync or a read that has just ended.</summary>
    public void RecordDisk(long milliseconds)
    {
        if (!IsLong(milliseconds)) return;
        lock (_gate)
        {
            if (_ofDisk.Count == DiskCapacity) _ofDisk.Dequeue();
            _ofDisk.Enqueue(new Delay(DelayKind.Disk, Now - milliseconds, Now));

            var second = Now / 1000;
            ref var slot = ref _diskCounts[(ulong)second % (ulong)_diskCounts.Length];
            slot = (second, slot.Second == second ? slot.Count + 1 : 1);
        }
    }

    /// <summary>The number of waits for the disk that ended in the last minute.</summary>
    public int CountRecentOfDisk()
    {
        var oldest = (Now / 1000) - CountedSeconds;
        lock (_gate) return _diskCounts.Where(slot => slot.Second >= oldest).Sum(slot => slot.Count);
    }

    /// <summary>The waits for the disk that overlap a period.</summary>
    public Delay[] OfDisk(long from, long until)
    {
        lock (_gate) return [.. _ofDisk.Where(delay => delay.Until > from && delay.From < until)];
    }

    /// <summary>The waits that overlap a period, of some keys and of the pages and decisions in their partitions.</summary>
    public HashSet<Delay> OfKeys(HashSet<Token> keys, TokenRange[] partitions, long from, long until)
    {
        var found = new HashSet<Delay>();
        lock (_gate)
        {
            for (var age = 1; age <= _ofKeys.Count; age++)
            {
                var (token, isHidden, delay) = _ofKeys[(int)((_added - age) % KeyCapacity)];
                if (delay.Until <= from) break;
                if (delay.From < until && (isHidden ? IsInPartitions(token) : keys.Contains(token))) found.Add(delay);
            }
        }

        return found;

        bool IsInPartitions(Token token) => Array.Exists(partitions, range => range.Contains(token));
    }

    private void Add(ReadOnlySpan<byte> key, Delay delay)
    {
        var entry = new KeyDelay(Token.Of(key), TransactionKeys.Contains(key), delay);
        lock (_gate)
        {
            if (_ofKeys.Count < KeyCapacity) _ofKeys.Add(entry);
            else _ofKeys[(int)(_added % KeyCapacity)] = entry;
            _added++;
        }
    }

    private readonly record struct KeyDelay(Token Token, bool IsHidden, Delay Delay);
}
