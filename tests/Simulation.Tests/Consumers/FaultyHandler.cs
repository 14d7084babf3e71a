namespace AkkaKv.Simulation.Tests;

/// <summary>Applies changes one by one. Until it is healed, its calls hang, throw, swallow their cancellation and return late.</summary>
internal sealed class FaultyHandler(Simulation simulation, ConsumerTarget target, double faultChance, double hangChance)
{
    private readonly List<(SimWorker Worker, AkkaKvFeedBatch<string> Batch)> _hung = [];

    public bool IsHealed { get; set; }

    private Chance Chance => simulation.Chance;

    /// <summary>True if a call for the key's range hangs in a process that is alive.</summary>
    public bool IsStalled(string key) => _hung.Exists(call => call.Worker.Process.IsAlive && call.Batch.IsInRange(key));

    public async Task HandleAsync(SimWorker worker, AkkaKvFeedBatch<string> batch, CancellationToken stop)
    {
        var swallowsCancellation = Chance.Of(0.5);
        foreach (var change in batch.Changes)
        {
            try
            {
                await worker.DelayAsync(IsHealed ? 1 : Chance.OneOf([1, 1, 20, 300]), stop);
            }
            catch (OperationCanceledException) when (swallowsCancellation)
            {
                simulation.Checker.Cover("handler swallowed its cancellation");
                continue;
            }

            if (!IsHealed) await MisbehaveAsync(worker, batch, stop);
            simulation.Trace.Add($"{worker} applies {change.Kind} {change.Key} to range {batch.Range} with token {batch.FencingToken}");
            target.Apply(batch, change);
        }
    }

    private async Task MisbehaveAsync(SimWorker worker, AkkaKvFeedBatch<string> batch, CancellationToken stop)
    {
        if (_hung.Count == 0 && Chance.Of(hangChance))
        {
            simulation.Checker.Cover("handler hung");
            simulation.Trace.Add($"{worker} hangs in range {batch.Range}");
            _hung.Add((worker, batch));
            await new TaskCompletionSource().Task;
        }

        if (Chance.Of(faultChance))
        {
            simulation.Checker.Cover("handler threw");
            throw Chance.Of(0.5) ? new IOException("The target is down.") : new TaskCanceledException("The target has timed out.");
        }

        if (!Chance.Of(faultChance / 2)) return;
        await worker.DelayAsync(Chance.Between(500, 4_000), CancellationToken.None);
        if (stop.IsCancellationRequested) simulation.Checker.Cover("handler returned late");
    }
}
