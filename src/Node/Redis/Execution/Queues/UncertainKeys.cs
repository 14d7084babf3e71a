using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The strong keys whose last write from this node may still take effect. Any event loop may use it.</summary>
/// <remarks>
/// A key leaves the set only when it is settled, which its <see cref="KeyQueue"/> does before any operation. Keys that no client uses again
/// are settled in the background once the set is half full. While it is full, the queues send no write that could add to it, so it exceeds
/// its limit only by the writes that were already in flight.
/// </remarks>
internal sealed class UncertainKeys(KeyQueues queues)
{
    public const int BytesLimit = 16 * 1024 * 1024;

    /// <summary>The memory of an entry besides its key.</summary>
    private const int EntryBytes = 64;

    private const int SettlingConcurrency = 256;
    private const int RetryMilliseconds = 1_000;

    private readonly Lock _gate = new();
    private readonly HashSet<ReadOnlyMemory<byte>> _keys = new(KeyComparer.Instance);

    /// <summary>Changed under the lock. The set is nearly always empty, and a lookup then takes no lock.</summary>
    private long _bytes;
    private bool _isSettling;

    public static NotReady Full { get; } = new("too many of its earlier writes are still unconfirmed");

    public bool IsFull => Volatile.Read(ref _bytes) >= BytesLimit;

    private bool IsHalfFull => Volatile.Read(ref _bytes) >= BytesLimit / 2;

    private bool IsEmpty => Volatile.Read(ref _bytes) == 0;

    public bool Contains(ReadOnlyMemory<byte> key)
    {
        if (IsEmpty) return false;
        lock (_gate) return _keys.Contains(key);
    }

    public bool ContainsAny(IEnumerable<ReadOnlyMemory<byte>> keys)
    {
        if (IsEmpty) return false;
        lock (_gate) return _keys.Overlaps(keys);
    }

    public void Add(byte[] key)
    {
        lock (_gate)
        {
            if (_keys.Add(key)) _bytes += EntryBytes + key.Length;
            if (!IsHalfFull || _isSettling) return;
            _isSettling = true;
        }

        _ = SettleAllAsync();
    }

    public void MarkSettled(byte[] key)
    {
        lock (_gate)
        {
            if (_keys.Remove(key)) _bytes -= EntryBytes + key.Length;
        }
    }

    /// <summary>Starts to settle one key. Returns false if there is none.</summary>
    public bool StartSettling()
    {
        ReadOnlyMemory<byte> key;
        lock (_gate)
        {
            if (_keys.Count == 0) return false;
            key = _keys.First();
        }

        _ = SettleAsync(key);
        return true;
    }

    private async Task SettleAllAsync()
    {
        do
        {
            await queues.Cluster.DelayAsync(RetryMilliseconds).ConfigureAwait(false);
            await StepSender.ForEachAsync(ListKeys(), key => new(SettleAsync(key)), SettlingConcurrency).ConfigureAwait(false);
        }
        while (!TryEndSettling());
    }

    private List<ReadOnlyMemory<byte>> ListKeys()
    {
        lock (_gate) return [.. _keys];
    }

    private bool TryEndSettling()
    {
        lock (_gate)
        {
            _isSettling = IsHalfFull;
            return !_isSettling;
        }
    }

    private async Task SettleAsync(ReadOnlyMemory<byte> stored)
    {
        var key = stored.ToArray();
        // An ordinary key has no guarantee to keep, and a queue that is running settles its key anyway.
        if (queues.Cluster.Ring?.Conflicts.IsStrong(key) == false) MarkSettled(key);
        else if (Contains(key)) await queues.SettleIfIdleAsync(key).ConfigureAwait(false);
    }
}
