using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs the steps of a <see cref="HandoffScheduler"/>. Uses the disk on the calling thread. Thread-safe.</summary>
internal sealed class HandoffWorker(
    ReplicaId self, LeafShape shape, Handoff handoff, StrayCopies copies, HintTakeover takeover, SendToReplica send)
{
    /// <summary>Runs a step. The result reports a rejection; cancellation and unexpected errors throw.</summary>
    public async Task<HintResult> RunAsync(HintStep step, CancellationToken cancellation) => step switch
    {
        ReportStep report => await ReportAsync(report, cancellation).ConfigureAwait(false),
        ReplayStep replay => await ReplayAsync(replay, cancellation).ConfigureAwait(false),
        CollapseStep collapse => new HintResult(step) { HasCollapsed = await copies.CollapseAsync(collapse.Ring).ConfigureAwait(false) },
        TakeoverStep => new HintResult(step) { DataCenters = await takeover.ContinueAsync().ConfigureAwait(false) },
        StrayCopiesStep stray => new HintResult(step)
        {
            Failure = await copies.HandOffAsync(stray.Ring, stray.Partition, cancellation).ConfigureAwait(false),
        },
        _ => throw new ArgumentOutOfRangeException(nameof(step)),
    };

    private async Task<HintResult> ReportAsync(ReportStep step, CancellationToken cancellation)
    {
        var reply = await send(step.Member, step.Report, cancellation).ConfigureAwait(false);
        if (reply is ReplicaStored) return new HintResult(step);
        return new HintResult(step)
        {
            Failure = reply as ReplicaRefusal ?? new(RefusalReason.NotComparable, $"unexpected response {reply.GetType().Name}"),
        };
    }

    private async Task<HintResult> ReplayAsync(ReplayStep step, CancellationToken cancellation)
    {
        if (step.IsDelegated) await copies.CollapseAllAsync(step.Ring, step.Target).ConfigureAwait(false);
        var replayed = await handoff.RunAsync(step.Target, self, step.Ring, shape, step.Window, cancellation).ConfigureAwait(false);
        var failure = replayed.Failure;
        if (failure is null && step.IncludesRanges && step.Window.SkipsValues)
            failure = await copies.SettleRangesAsync(step.Ring, step.Target, cancellation).ConfigureAwait(false);
        return new HintResult(step) { Replayed = replayed, Failure = failure };
    }
}
