using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Tells a request that has timed out whether a large transaction, on any node, may have held its keys. Thread-safe.</summary>
/// <remarks>
/// Redis makes commands wait for a slow one, and libraries treat an error as fatal. A slow transaction therefore keeps renewing a hidden
/// key. That key does not say which keys are held, and only ever extends a wait, so nothing depends on it being accurate or available.
/// </remarks>
internal sealed class LargeActivity(TransactionEnvironment environment, StepSender steps)
{
    /// <summary>The longest wait, in request timeouts.</summary>
    private const int WaitTimeouts = 60;

    private const int RenewalsPerTimeout = 10;
    private const int ReadsPerTimeout = 4;

    /// <summary>Until this time, a recent read of the key still answers for all requests.</summary>
    private long _knownUntil;

    public long LongestWaitMilliseconds => WaitTimeouts * (long)TimeoutMilliseconds;

    private int TimeoutMilliseconds => (int)environment.Cluster.RequestTimeout.TotalMilliseconds;

    /// <summary>The nodes choose the same copy once they agree on which members are down.</summary>
    private ReadOnlyMemory<byte> Key => environment.Cluster.ExpectsOutage(TransactionKeys.LargeActivity)
        ? environment.Copies.LargeActivity.FindAvailable(environment.Cluster)
        : TransactionKeys.LargeActivity;

    /// <summary>Renews the key whenever a transaction holds keys, until it has ended.</summary>
    public async Task AnnounceAsync(Task transaction, Func<bool> holdsKeys)
    {
        while (true)
        {
            await environment.Cluster.DelayAsync(TimeoutMilliseconds / RenewalsPerTimeout).ConfigureAwait(false);
            if (transaction.IsCompleted) return;
            if (!holdsKeys()) continue;
            var renewal = new Put(Key, ReadOnlyMemory<byte>.Empty) { TimeToLive = 1.5 * environment.Cluster.RequestTimeout };
            await steps.SendAsync(renewal, environment.DefaultDeadline).ConfigureAwait(false);
        }
    }

    /// <summary>True if a request that has failed should get another timeout.</summary>
    /// <param name="failure">The failure.</param>
    /// <param name="waitingSince">When the request began, in monotonic milliseconds.</param>
    public ValueTask<bool> ExtendsAsync(RequestFailure? failure, long waitingSince) =>
        failure is RequestTimeout or TransactionAborted && environment.Now - waitingSince < LongestWaitMilliseconds
            ? IsRunningAsync()
            : default;

    /// <summary>True if a large transaction has recently held keys. False if that is unknown.</summary>
    public async ValueTask<bool> IsRunningAsync()
    {
        if (environment.Cluster.Ring?.Document.Features.Contains(NodeFeature.Transactions) != true) return false;
        if (environment.Now < Volatile.Read(ref _knownUntil)) return true;
        var deadline = environment.Now + (TimeoutMilliseconds / ReadsPerTimeout);
        if (await steps.SendAsync(new Get(Key), deadline).ConfigureAwait(false) is not Found) return false;
        Volatile.Write(ref _knownUntil, environment.Now + (TimeoutMilliseconds / RenewalsPerTimeout));
        return true;
    }
}
