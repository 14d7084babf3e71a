using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The strong keys whose last write from this node may still take effect. Used only on the router's event loop.</summary>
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

    private readonly HashSet<ReadOnlyMemory<byte>> _keys = new(KeyComparer.Instance);
    private long _bytes;
    private bool _isSettling;

    public static NotReady Full { get; } = new("too many of its earlier writes are still unconfirmed");

    public bool IsFull => _bytes >= BytesLimit;

    private bool IsHalfFull => _bytes >= BytesLimit / 2;

    public bool Contains(ReadOnlyMemory<byte> key) => _keys.Count > 0 && _keys.Contains(key);

    public bool ContainsAny(IEnumerable<ReadOnlyMemory<byte>> keys) => _keys.Count > 0 && _keys.Overlaps(keys);

    public void Add(byte[] key)
    {
        if (_keys.Add(key)) _bytes += EntryBytes + key.Length;
        if (IsHalfFull && !_isSettling) _ = SettleAllAsync();
    }

    public void MarkSettled(byte[] key)
    {
        if (_keys.Remove(key)) _bytes -= EntryBytes + key.Length;
    }

    /// <summary>Starts to settle one key. Returns false if there is none.</summary>
    public bool StartSettling()
    {
        if (_keys.Count == 0) return false;
        _ = SettleAsync(_keys.First());
        return true;
    }

    private async Task SettleAllAsync()
    {
        _isSettling = true;
        try
        {
            while (IsHalfFull)
            {
                await queues.Cluster.DelayAsync(RetryMilliseconds).ConfigureAwait(false);
                await StepSender.ForEachAsync([.. _keys], key => new(SettleAsync(key)), SettlingConcurrency).ConfigureAwait(false);
            }
        }
        finally
        {
            _isSettling = false;
        }
    }

    private async Task SettleAsync(ReadOnlyMemory<byte> stored)
    {
        var key = stored.ToArray();
        // An ordinary key has no guarantee to keep, and a queue that is running settles its key anyway.
        if (queues.Cluster.Ring?.Conflicts.IsStrong(key) == false) MarkSettled(key);
        else if (Contains(key) && !queues.HasQueue(key)) await queues.SettleAsync(key).ConfigureAwait(false);
    }
}
