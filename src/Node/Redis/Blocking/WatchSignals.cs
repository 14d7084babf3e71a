using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Turns the node's watches into signals for <see cref="KeyWaiters"/>.</summary>
internal sealed class WatchSignals(WatchHandle watches, EventLoop loop)
{
    public IDisposable Start(ReadOnlyMemory<byte> key, Action signal)
    {
        var watch = new RunningWatch();
        _ = RunAsync(new WatchKeys(key) { IncludesExisting = true, OmitsValues = true }, watch, signal);
        return watch;
    }

    /// <summary>Disposing of the subscription cancels its read, which ends this method.</summary>
    private async Task RunAsync(WatchKeys request, RunningWatch watch, Action signal)
    {
        while (!watch.IsStopped)
        {
            using var subscription = watch.Subscription = watches.Open(request, canMove: false);
            while (await subscription.ReadAsync(CancellationToken.None).ConfigureAwait(false) is WatchBatch batch)
            {
                if (batch.Events.Any(change => change is KeyChanged)) loop.Post(static action => ((Action)action)(), signal);
            }

            await loop.Resume();
            await loop.DelayAsync(KeyWaiters.PollMilliseconds);
        }
    }

    private sealed class RunningWatch : IDisposable
    {
        public IWatchSubscription? Subscription { get; set; }

        public bool IsStopped { get; private set; }

        public void Dispose()
        {
            IsStopped = true;
            Subscription?.Dispose();
        }
    }
}
