namespace AkkaKv.Simulation.Tests;

/// <summary>Settles strong keys through the coordinator of a node's current process, as the node's actor does.</summary>
internal sealed class CoordinatorSettler(SimNode node) : IRegisterSettler
{
    public Task SettleAsync(IReadOnlyCollection<ReadOnlyMemory<byte>> keys, CancellationToken cancellation)
    {
        var (left, settled) = (keys.Count, new TaskCompletionSource());
        foreach (var key in keys)
        {
            // The continuation must not run inside a coordinator step.
            node.Coordinator.Settle(key, node.Ring.Epoch, failure => node.Later(0, () =>
            {
                if (failure is not null) settled.TrySetException(new RegisterNotSettledException(failure));
                else if (--left == 0) settled.TrySetResult();
            }));
        }

        node.Sweep();
        return settled.Task;
    }
}
