namespace AkkaKv.Node;

/// <summary>The state of a partition's purge, as its repair job persists it.</summary>
/// <param name="Number">The purge number to which this purge raises the partition.</param>
/// <param name="Id">A random ID, because two purges may choose the same number.</param>
/// <param name="Phase">The next step.</param>
/// <param name="StartedAt">Unix time in milliseconds.</param>
internal sealed record PurgeRun(ulong Number, ulong Id, PurgePhase Phase, long StartedAt) : IRepairMessage
{
    /// <summary>A hash of the members and the partition's replicas in the ring that the purge started under.</summary>
    public ulong RingDigest { get; init; }

    /// <summary>The number of removed records.</summary>
    public long Removed { get; init; }

    /// <summary>A human-readable reason why some or all records could not be removed; empty if all were.</summary>
    public string BlockedBy { get; init; } = "";

    /// <summary>Unix time in milliseconds; 0 until the purge has ended.</summary>
    public long EndedAt { get; init; }

    /// <summary>Returns the state after a step. A failed step is retried.</summary>
    /// <param name="report">The result of the step.</param>
    /// <param name="nextId">A random ID, in case the purge must choose another number.</param>
    /// <param name="now">Unix time in milliseconds.</param>
    public PurgeRun Stepped(PurgeReport report, ulong nextId, long now) => (Phase, report.Outcome) switch
    {
        (_, PurgeOutcome.Failed) => this with { Removed = Removed + report.Removed },
        (PurgePhase.Survey, PurgeOutcome.Done) => this with
        {
            Phase = PurgePhase.Raise,
            Number = Math.Max(Number, report.Number + 1),
            RingDigest = report.RingDigest,
        },
        // An unknown purge has used the number: one from an earlier job, or from a job on the other side of a network partition.
        (PurgePhase.Raise, PurgeOutcome.Overtaken) when report.Number > 0 => this with { Number = report.Number + 1, Id = nextId },
        (PurgePhase.Raise, PurgeOutcome.Done) => this with { Phase = PurgePhase.Remove },
        (PurgePhase.Raise, PurgeOutcome.Blocked) => this with { Phase = PurgePhase.Close, BlockedBy = report.Detail },
        (PurgePhase.Remove, PurgeOutcome.Done) => this with { Phase = PurgePhase.Close, Removed = Removed + report.Removed },
        (PurgePhase.Raise or PurgePhase.Remove, _) => Over(now) with { BlockedBy = report.Detail, Removed = Removed + report.Removed },
        _ => Over(now),
    };

    /// <summary>
    /// Runs steps until the purge ends or has failed several times. In the latter case, <see cref="BlockedBy"/> has the reason, and the
    /// partition's next purge completes the work.
    /// </summary>
    /// <param name="step">Runs the next step.</param>
    /// <param name="newId">Generates random IDs.</param>
    /// <param name="time">The clock.</param>
    public static async Task<PurgeRun> ToEndAsync(Func<PurgeRun, Task<PurgeReport>> step, Func<ulong> newId, TimeProvider time)
    {
        const int MaximumFailures = 3;
        long Now() => time.GetUtcNow().ToUnixTimeMilliseconds();
        var run = new PurgeRun(1, newId(), PurgePhase.Survey, Now());
        for (var failures = 0; run.Phase != PurgePhase.Ended && failures < MaximumFailures;)
        {
            var report = await step(run).ConfigureAwait(false);
            if (report.Outcome == PurgeOutcome.Failed) failures++;
            run = run.Stepped(report, newId(), Now());
            if (failures == MaximumFailures && run.BlockedBy.Length == 0) run = run with { BlockedBy = report.Detail };
        }

        return run;
    }

    /// <summary>The state of a purge that ends now, whether it is complete or not.</summary>
    public PurgeRun Over(long now) => this with { Phase = PurgePhase.Ended, EndedAt = now };
}
