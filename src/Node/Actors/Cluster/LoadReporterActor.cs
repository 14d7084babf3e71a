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
}
