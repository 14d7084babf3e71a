using System.Collections.Concurrent;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs purge steps for partitions that this node owns, for a repair job or for the node itself. Thread-safe.</summary>
/// <param name="node">This node.</param>
/// <param name="disk">Its data directory and stores.</param>
/// <param name="server">The local purge participant.</param>
/// <param name="local">Handles the requests that this node sends to itself.</param>
/// <param name="send">Sends requests to the other members.</param>
#pragma warning disable CA1001 // A semaphore holds no system resources unless its wait handle is used.
internal sealed class NodePurge(NodeContext node, NodeDisk disk, PurgeServer server, IRepairSide local, SendToReplica send)
#pragma warning restore CA1001
{
    /// <summary>Up to this many members, each can lead purges back to back.</summary>
    private const int UnpacedMembers = 8;

    /// <summary>Every purge makes every member sync files. Longer pauses limit larger clusters to about ten purges per second.</summary>
    private static readonly TimeSpan PausePerMember = TimeSpan.FromMilliseconds(100);

    private const int OverloadRetries = 8;

    private static readonly Backoff OverloadBackoff = new(25, 3200);

    private readonly PurgeCandidates _candidates = new(NewId);
    private readonly SemaphoreSlim _gate = new(1);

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
            var removed = 0L;
            for (var next = scope; next is not null;)
            {
                (var run, next) = await RunOnceAsync(partition, next, cancellation).ConfigureAwait(false);
                removed += run.Removed;
                if (run.BlockedBy.Length > 0) return new PurgeResult(removed, run.BlockedBy);
            }

            return new PurgeResult(removed, BlockedBy: null);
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
        var ring = node.Ring;
        var report = await TakeStepAsync(ring, partition, run, PurgeScope.All, cancellation).ConfigureAwait(false);
        if (report.Remainder is { } remainder) Remainders[ring!.RangeOf(partition)] = remainder;
        return report;
    }

    private async Task<(PurgeRun Run, PurgeScope? Remainder)> RunOnceAsync(int partition, PurgeScope scope, CancellationToken cancellation)
    {
        PurgeScope? remainder = null;
        var hasRaised = false;
        var run = await PurgeRun.ToEndAsync(StepAsync, NewId, node.Time).ConfigureAwait(false);
        _candidates.End(run.Id);
        if (hasRaised && node.Ring?.Members.Count() is > UnpacedMembers and var members)
            await Task.Delay(PausePerMember * (members - UnpacedMembers), node.Time, cancellation).ConfigureAwait(false);
        return (run, remainder);

        async Task<PurgeReport> StepAsync(PurgeRun current)
        {
            var report = await TakeStepAsync(node.Ring, partition, current, scope, cancellation).ConfigureAwait(false);
            hasRaised |= current.Phase == PurgePhase.Raise;
            remainder ??= report.Remainder;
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
            return new PurgeReport(PurgeOutcome.Failed, $"{node.Settings.Name} cannot read partition {partition} ({e.Message})");
        }
    }

    private async Task<PurgeReport> SurveyAsync(Ring ring, int partition, PurgeScope scope, CancellationToken cancellation)
    {
        var range = ring.RangeOf(partition);
        // An interrupted purge must be closed even if nothing is left here: until then, repair does not copy the remaining tombstones.
        // If it pruned on only some replicas, they differ until the next purge.
        var isNeeded = scope != PurgeScope.All || disk.Directory.Purges.Of(range) is { IsOpen: true } or { Pruned: not null }
            || await server.HasCandidatesAsync(range, cancellation).ConfigureAwait(false);
        return new PurgeReport(isNeeded ? PurgeOutcome.Done : PurgeOutcome.Nothing)
        {
            Number = disk.Directory.Purges.Of(range).Number,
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

        var round = new PurgeRound(
            NodeExchange.RangeOf(node, ring, partition),
            run,
            ring.Document.Epoch,
            ring.WriteOwnerIdsOf(partition),
            [.. ring.Members.Select(member => member.ReplicaId)],
            _candidates,
            AskAsync,
            ring.NameOf)
        {
            Scope = scope,
        };
        return round.TakeStepAsync(server, cancellation);
    }

    /// <summary>Sends a request, and retries while the member is busy with other purges. All purge requests are idempotent.</summary>
    private async Task<ReplicaReply> AskAsync(ReplicaId member, ReplicaRequest request, CancellationToken cancellation)
    {
        for (var retries = 0; ; retries++)
        {
            var reply = await (member == node.Self
                ? local.AskAsync((RepairRequest)request, cancellation)
                : send(member, request, cancellation)).ConfigureAwait(false);
            if (reply is not ReplicaRefusal { Reason: RefusalReason.Overloaded } || retries == OverloadRetries) return reply;
            var pause = TimeSpan.FromMilliseconds(OverloadBackoff.Milliseconds(retries));
            await Task.Delay(pause, node.Time, cancellation).ConfigureAwait(false);
        }
    }

    private static ulong NewId() => (ulong)Random.Shared.NextInt64(1, long.MaxValue);

    private void Count(PurgeRun run, PurgeReport report)
    {
        if (run.Phase == PurgePhase.Survey) return;
        node.Meters.Purged.Add(report.Removed);
        if (run.Phase == PurgePhase.Raise && report.Outcome == PurgeOutcome.Blocked) node.Meters.PurgesBlocked.Add(1);
        if (run.Phase == PurgePhase.Remove && report.Outcome == PurgeOutcome.Done) node.Meters.PurgesCompleted.Add(1);
    }
}
