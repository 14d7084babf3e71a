using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Bounds the strong keys whose last write from this node may still take effect. Any event loop may use it.</summary>
/// <remarks>
/// A key stays uncertain in the <see cref="KeyScheduler"/> until it is settled, which its <see cref="KeyQueue"/> does before any operation.
/// Keys that no client uses again are settled in the background from half of the limit. At the limit, the queues send no write that could
/// become uncertain, so only the writes that were already in flight exceed it.
/// </remarks>
internal sealed class KeySettler(KeyQueues queues)
{
    public const int BytesLimit = 16 * 1024 * 1024;

    private const int SettlingConcurrency = 256;
    private const int RetryMilliseconds = 1_000;

    /// <summary>Guards <see cref="_isSettling"/>.</summary>
    private readonly Lock _gate = new();
    private bool _isSettling;

    public static NotReady Full { get; } = new("too many of its earlier writes are still unconfirmed");

    public bool IsFull => Scheduler.UncertainBytes >= BytesLimit;

    private bool IsHalfFull => Scheduler.UncertainBytes >= BytesLimit / 2;

    private KeyScheduler Scheduler => queues.Scheduler;

    /// <summary>Records that the outcome of a key's last write is unknown.</summary>
    public void Add(byte[] key)
    {
        Scheduler.MarkUncertain(key);
        lock (_gate)
        {
            if (!IsHalfFull || _isSettling) return;
            _isSettling = true;
        }

        _ = SettleAllAsync();
    }

    /// <summary>Starts to settle one key. Returns false if there is none.</summary>
    public bool StartSettling()
    {
        if (Scheduler.UncertainBytes == 0 || Scheduler.ListUncertain(limit: 1) is not [var key]) return false;
        _ = SettleAsync(key);
        return true;
    }

    private async Task SettleAllAsync()
    {
        do
        {
            await queues.Cluster.DelayAsync(RetryMilliseconds).ConfigureAwait(false);
            var keys = Scheduler.ListUncertain();
            await StepSender.ForEachAsync(keys, key => new(SettleAsync(key)), SettlingConcurrency).ConfigureAwait(false);
        }
        while (!TryEndSettling());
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
        if (queues.Cluster.Ring?.Conflicts.IsStrong(key) == false) Scheduler.MarkSettled(key);
        else if (Scheduler.IsUncertain(key) && Scheduler.QueueOf(key) is null) await queues.SettleAsync(key).ConfigureAwait(false);
    }
}
