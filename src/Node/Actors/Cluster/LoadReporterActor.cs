using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/load</c>: reports this node's statistics to the autoscaler and to members that serve a status request. It also polls the
/// members' reports, so that a status request has recent findings even if a member responds slowly.
/// </summary>
/// <remarks>
/// <code>
/// LoadQuery         -> LoadReport, for the autoscaler of an older release
/// NodeReportQuery   -> NodeReport
/// DiagnosticQuery   -> NodeReport, from MemberQueries
/// Poll              refreshes the members' reports
/// </code>
/// </remarks>
internal sealed class LoadReporterActor : ReceiveActor, IWithTimers
{
    /// <summary>The interval grows with the cluster, so that each node handles a constant rate of reports.</summary>
    private static readonly TimeSpan PollIntervalPerMember = TimeSpan.FromSeconds(4);

    public LoadReporterActor(NodeParts node)
    {
        Receive<LoadQuery>(_ => Sender.Tell(LoadOf(node)));
        Receive<NodeReportQuery>(query => Sender.Tell(new NodeReport(node.Context.Self.Value, SelfReport.Of(node, query.WithHistory))));
        var queries = node.Diagnostics.Members;
        var log = Context.GetLogger();
        Receive<DiagnosticQuery>(query => _ = queries.AnswerAsync(query).PipeTo(Sender, Self, failure: error =>
        {
            log.Warning(error, "Cannot answer a diagnostic query");
            return queries.NoAnswer();
        }));
        Receive<Poll>(poll =>
        {
            var ring = node.Context.Ring;
            if (ring?.Members.Count() > 1) _ = node.Reports.RefreshAsync(ring);
            Timers.StartSingleTimer(nameof(Poll), poll, PollIntervalPerMember * (ring?.Members.Count() ?? 1));
        });
    }

    private sealed class Poll : INoSerializationVerificationNeeded;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(NodeParts node) => Akka.Actor.Props.Create(() => new LoadReporterActor(node));

    /// <inheritdoc/>
    protected override void PreStart() => Timers.StartSingleTimer(nameof(Poll), new Poll(), PollIntervalPerMember);

    private static LoadReport LoadOf(NodeParts node)
    {
        var load = node.Traffic.Load;
        var (reads, writes) = (load.Statistics(ofWrites: false), load.Statistics(ofWrites: true));
        var data = node.Disk.Stores.Select(store => store.Statistics.Tables)
            .Sum(tables => tables.BytesPerLevel.Sum() + tables.MemtableBytes + tables.ClosedMemtableBytes);
        var p99 = reads.P99 > writes.P99 ? reads.P99 : writes.P99;
        // While the free space is unknown the disk may be full, and the autoscaler must not remove a node.
        var free = DiskSpace.Of(node.Context.Settings.DataDirectory)?.Free ?? 0;
        var requestsPerSecond = (long)Math.Round(reads.PerSecond + writes.PerSecond);
        return new LoadReport(node.Context.Self.Value, requestsPerSecond, (long)p99.TotalMicroseconds, data, free);
    }
}
