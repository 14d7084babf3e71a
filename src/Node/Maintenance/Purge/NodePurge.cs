using System.Collections.Concurrent;

namespace AkkaKv.Node;

/// <summary>Runs purge steps for partitions that this node owns, for a repair job or for the node itself. Thread-safe.</summary>
/// <param name="peers">This node's view of the cluster.</param>
/// <param name="table">Its purge numbers and stray marks.</param>
/// <param name="server">The local purge participant.</param>
/// <param name="ask">Sends a request to a member, including this node.</param>
/// <param name="survey">Finds unmarked stray copies.</param>
/// <param name="shape">The Merkle tree leaves, by which nodes refer to a partition.</param>
/// <param name="time">The clock.</param>
/// <param name="newId">Generates random, nonzero IDs.</param>
#pragma warning disable CA1001 // A semaphore holds no system resources unless its wait handle is used.
internal sealed class NodePurge(
    IPeerView peers, PurgeTable table, PurgeServer server, SendToReplica ask, HoldingsSurvey survey, LeafShape shape, TimeProvider time,
    Func<ulong> newId)
#pragma warning restore CA1001
{
    private readonly PurgeCandidates _candidates = new(newId);
    private readonly SemaphoreSlim _gate = new(1);

    public NodeMeters Meters { get; init; } = NodeMeters.Unobserved;

    /// <summary>The work that the purges of repair jobs have left over, by partition. <see cref="PurgeScheduler"/> completes it.</summary>
    public ConcurrentDictionary<TokenRange, PurgeScope> Remainders { get; } = new();

    /// <summary>
    /// Purges a partition, as many times as its size requires. Calls run one at a time. A repair job or another node may purge the
    /// partition concurrently; the purge with the higher number supersedes the other. Throws only if canceled.
    /// </summary>
    public async Task<PurgeResult> RunAsync(int partition, PurgeScope scope, CancellationToken cancellation)
    {
        await _gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var result = new PurgeResult(Removed: 0, BlockedBy: null);
            for (var next = scope; next is not null;)
            {
                var (run, removal) = await RunOnceAsync(partition, next, cancellation).ConfigureAwait(false);
                result = result with { Removed = result.Removed + run.Removed, HeldBackBy = result.HeldBackBy ?? removal?.HeldBackBy };
                if (run.BlockedBy.Length > 0) return result with { BlockedBy = run.BlockedBy };
                next = removal?.Remainder;
            }

            return result;
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>Runs the next step of a repair job's purge. Throws only if canceled.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="run">The purge; its phase is the step to run.</param>
    /// <param name="cancellation">Cancels the step.</param>
    public async Task<PurgeReport> TakeStepAsync(int partition, PurgeRun run, CancellationToken cancellation)
    {
        var ring = peers.Ring;
        var report = await TakeStepAsync(ring, partition, run, PurgeScope.All, cancellation).ConfigureAwait(false);
        if (report.Remainder is { } remainder) Remainders[ring!.RangeOf(partition)] = remainder;
        return report;
    }

    /// <summary>
    /// After an upgrade or the departure of a member, collects the reports that this node's partitions lack. Doing so before a purge needs
    /// them keeps a later outage from blocking it.
    /// </summary>
    public Task CompleteSurveyAsync(Ring ring, CancellationToken cancellation)
    {
        var owned = Enumerable.Range(0, ring.Document.Partitions.Length).Where(partition => IsOwner(ring, partition));
        survey.Retain(owned.Select(ring.RangeOf).ToHashSet(), ring.MarkTerm);
        var pending = MaintenanceOrder.PartitionsLedBy(ring, peers.Self)
            .Where(led => table.MarksOf(ring.RangeOf(led)).SurveyedTerm < ring.MarkTerm);
        return survey.CompleteTermAsync(pending.Select(partition => PurgeTopology.Of(ring, partition, shape)), cancellation);
    }

    /// <summary>Returns the purge, and the report of its removal step if that step has succeeded.</summary>
    private async Task<(PurgeRun Run, PurgeReport? Removal)> RunOnceAsync(int partition, PurgeScope scope, CancellationToken cancellation)
    {
        PurgeReport? removal = null;
        var run = await PurgeRun.ToEndAsync(StepAsync, newId, time).ConfigureAwait(false);
        _candidates.End(run.Id);
        return (run, removal);

        async Task<PurgeReport> StepAsync(PurgeRun current)
        {
            var report = await TakeStepAsync(peers.Ring, partition, current, scope, cancellation).ConfigureAwait(false);
            if (current.Phase == PurgePhase.Remove && report.Outcome == PurgeOutcome.Done) removal = report;
            return report;
        }
    }

    private async Task<PurgeReport> TakeStepAsync(Ring? ring, int partition, PurgeRun run, PurgeScope scope, CancellationToken cancellation)
    {
        if (ring is null || partition >= ring.Document.Partitions.Length)
            return new PurgeReport(PurgeOutcome.Failed, "this node's ring has no such partition");
        try
        {
            var report = run.Phase == PurgePhase.Survey
                ? await SurveyAsync(ring, partition, scope, cancellation).ConfigureAwait(false)
                : await RunRoundAsync(ring, partition, run, scope, cancellation).ConfigureAwait(false);
            Count(run, report);
            return report;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return new PurgeReport(PurgeOutcome.Failed, $"{ring.NameOf(peers.Self)} cannot read partition {partition} ({e.Message})");
        }
    }

    private async Task<PurgeReport> SurveyAsync(Ring ring, int partition, PurgeScope scope, CancellationToken cancellation)
    {
        // Purges would not follow the marks that a survey leaves on another member.
        if (!IsOwner(ring, partition)) return new PurgeReport(PurgeOutcome.Nothing);
        var range = ring.RangeOf(partition);
        // An interrupted purge must be closed even if nothing is left here: until then, repair does not copy the remaining tombstones.
        // If it pruned on only some replicas, they differ until the next purge.
        var isNeeded = !scope.IsAll || table.Of(range) is { IsOpen: true } or { Pruned: not null }
            || await server.HasCandidatesAsync(range, cancellation).ConfigureAwait(false);
        return new PurgeReport(isNeeded ? PurgeOutcome.Done : PurgeOutcome.Nothing)
        {
            Number = table.Of(range).Number,
            RingDigest = ring.PurgeDigestOf(partition),
        };
    }

    private Task<PurgeReport> RunRoundAsync(Ring ring, int partition, PurgeRun run, PurgeScope scope, CancellationToken cancellation)
    {
        // Earlier steps contacted the members and owners of the ring that the purge started with. If those changed, it must restart.
        if (run.RingDigest != ring.PurgeDigestOf(partition))
        {
            _candidates.End(run.Id);
            return Task.FromResult(new PurgeReport(PurgeOutcome.Overtaken, "members or owners have changed"));
        }

        var topology = PurgeTopology.Of(ring, partition, shape);
        var round = new PurgeRound(topology, run, _candidates, ask, RefreshAsync) { Scope = scope };
        return round.TakeStepAsync(server, cancellation);

        Task<SurveyCoverage> RefreshAsync(long? neededAfter, CancellationToken token) =>
            survey.RefreshAsync(topology, neededAfter, scope.MinimumReportAgeMilliseconds, LedTopologies, token);

        IEnumerable<PurgeTopology> LedTopologies() =>
            MaintenanceOrder.PartitionsLedBy(ring, peers.Self).Select(led => PurgeTopology.Of(ring, led, shape));
    }

    private bool IsOwner(Ring ring, int partition) => ring.WriteOwnerIdsOf(partition).Contains(peers.Self);

    private void Count(PurgeRun run, PurgeReport report)
    {
        if (run.Phase == PurgePhase.Survey) return;
        Meters.Purged.Add(report.Removed);
        if (run.Phase == PurgePhase.Raise && report.Outcome == PurgeOutcome.Blocked) Meters.PurgesBlocked.Add(1);
        if (run.Phase == PurgePhase.Remove && report.Outcome == PurgeOutcome.Done) Meters.PurgesCompleted.Add(1);
    }
}
