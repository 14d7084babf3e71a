using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>GET /cluster/status</c>: this node's view of the cluster's health.</summary>
internal static class StatusEndpoint
{
    /// <summary>How long a request waits for a new space estimate and the last backup before it uses cached values.</summary>
    private static readonly TimeSpan EstimateTimeout = TimeSpan.FromMilliseconds(200);

    /// <summary>How long a request without figures waits for the members' reports before its findings use the previous ones.</summary>
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromMilliseconds(500);

    public static HttpRoute Route => new("GET /cluster/status", RouteRule.Viewer, HandleAsync, () => new(
        "status", "Get the cluster's health",
        [new("figures", "now adds the statistics of each member that responds within a second. history also adds four minutes of load.")],
        ApiResult.Ok<ClusterStatus>("The status."),
        new(503, "No ring exists yet, or the node is starting.", ApiContent.Json<ClusterStatus>(), ApiContent.Json<ErrorResponse>())));

    private static async Task HandleAsync(HttpContext http, NodeParts node)
    {
        var figures = http.Request.Query["figures"].ToString();
        if (figures is not ("" or "now" or "history")) throw new BadHttpInput($"'figures' is '{figures}'; it must be now or history.");
        var reads = Task.WhenAll(node.Backups.LastRestore.RefreshAsync(), node.Feeds.RefreshAsync()).WaitAsync(ReportTimeout);
        var refresh = Task.WhenAll(node.Reclaim.Space.RefreshAsync(), node.Backups.LastBackup.RefreshAsync());
        await refresh.WaitAsync(EstimateTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var ring = node.Context.Ring;
        var reports = ImmutableDictionary<ReplicaId, JsonElement>.Empty;
        if (ring is not null && node.Lifecycle.System is not null)
        {
            var gathering = node.Reports.GatherAsync(ring, withHistory: figures == "history");
            if (figures.Length > 0) reports = await gathering.ConfigureAwait(false);
            else await ((Task)gathering).WaitAsync(ReportTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await reads.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var status = ring is null
            ? new ClusterStatus { WaitingFor = node.Lifecycle.WaitingFor, Members = MemberDescriptions.WithoutRing(node) }
            : Describe(node, ring, reports);
        if (ring is null && node.Context.Hold.Ring is not null) status.Health = HealthVerdict.OfHeldNode();
        status.Node = node.Context.Settings.Name;
        status.State = StateOf(node);
        status.Access = AdminGate.AccessOf(http) == ClusterAccess.Admin ? "admin" : "viewer";
        HotKeyFilter.Apply(status, node.Context.Access, HttpLogin.CallerOf(http));
        status.LatestEvent = node.Context.Events.Latest[0].At;
        await DiagnosticResponse.SendAsync(http, status, isAvailable: ring is not null).ConfigureAwait(false);
    }

    private static ClusterStatus Describe(NodeParts node, Ring ring, ImmutableDictionary<ReplicaId, JsonElement> reports)
    {
        var (document, delays) = (ring.Document, node.Peers.Lateness);
        var local = SelfReport.Collect(node, ring);
        var view = ClusterView.Of(node)!;
        var findings = node.Findings.Update(view);
        return new ClusterStatus
        {
            Health = HealthVerdict.Of(node, ring, view),
            ClusterId = document.ClusterId.ToString(),
            RingEpoch = document.Epoch,
            Partitions = document.Partitions.Length,
            PartitionsPinned = PartitionGrowth.IsPinned(document, node.Context.Settings.Cluster),
            Replicas = document.Replicas,
            DataCenters = [.. document.DataCenters.Select(center => DescribeDataCenter(center.Name, center.Replicas, view))],
            DataCenterLosses = DataCenterLoss.Of(document),
            WriteQuorum = document.WriteQuorum,
            ReadQuorum = document.ReadQuorum,
            Conflicts = Describe(document.ConflictRules),
            Heartbeats = new HeartbeatsInfo
            {
                Count = delays.Count,
                P99LatenessMilliseconds = delays.P99Milliseconds,
                LongestLatenessMilliseconds = delays.LongestMilliseconds,
            },
            Clock = local.Clock,
            Hints = local.Hints,
            Moving = local.Moving,
            Load = local.Load,
            Space = local.Space,
            // The node's keys include those of the partitions that it has yet to hand off.
            EstimatedKeys = ring.PartitionsOf(node.Context.Self) is > 0 and var owned
                ? local.Space?.LiveKeys * document.Partitions.Length / (owned + (local.Moving?.ToHandOff ?? 0))
                : null,
            Repair = local.Repair,
            LastBackup = node.Backups.LastBackup.Latest,
            Feeds = view.Feeds.Count > 0 ? view.Feeds : null,
            Indexes = view.Indexes.Count > 0 ? view.Indexes : null,
            Autoscaler = node.Autoscaler.Latest ?? node.Reports.PeerAutoscaler,
            Upgrade = node.Peers.Finalization.Describe(document),
            FailuresSurvivable = view.FailuresSurvivable,
            PartitionsWithoutWriteQuorum = view.PartitionsWithoutWriteQuorum,
            PartitionsWithoutMajority = view.Ring.Conflicts.HasStrong ? view.PartitionsWithoutMajority : null,
            AllFindings = [.. findings.Select(Describe)],
            Warnings = [.. SecurityFindings.OpenListeners(view).Select(Describe)],
            Members = MemberDescriptions.InRing(node, ring, reports),
        };
    }

    private static DataCenterInfo DescribeDataCenter(string name, int replicas, ClusterView view)
    {
        var remote = view.DataCenters.FirstOrDefault(other => other.Name == name);
        return new DataCenterInfo
        {
            Name = name,
            Replicas = replicas,
            IsReachable = remote?.IsReachable,
            InboundLagSeconds = remote?.Lag.Inbound.TotalSeconds,
            OutboundLagSeconds = remote?.Lag.Outbound.TotalSeconds,
            IsLagMeasured = remote?.Lag.IsMeasured,
        };
    }

    private static ConflictPoliciesInfo Describe(ImmutableArray<ConflictRule> rules)
    {
        return new ConflictPoliciesInfo
        {
            Default = ConflictPolicies.NameOf(rules.FirstOrDefault(rule => rule.Prefix.IsEmpty)?.Policy ?? ConflictPolicy.Siblings),
            Siblings = Prefixes(policy => policy == ConflictPolicy.Siblings),
            LastWriteWins = Prefixes(policy => policy == ConflictPolicy.LastWriteWins),
            KeepConcurrent = Prefixes(policy => policy == ConflictPolicy.KeepConcurrent),
            Strong = Prefixes(policy => policy == ConflictPolicy.Strong),
            BecomingStrong = Prefixes(ConflictPolicies.IsBecoming),
        };

        string[] Prefixes(Func<ConflictPolicy, bool> matches) =>
        [
            .. rules.Where(rule => matches(rule.Policy) && !rule.Prefix.IsEmpty)
                .Select(rule => Encoding.UTF8.GetString(rule.Prefix.AsSpan())),
        ];
    }

    private static FindingInfo Describe(Finding finding) => new()
    {
        Kind = finding.Kind,
        Subject = finding.Subject.Length > 0 ? finding.Subject : null,
        What = finding.What,
        Since = finding.Since,
        NextStep = finding.NextStep.Length > 0 ? finding.NextStep : null,
        Command = finding.Command.Length > 0 ? finding.Command : null,
    };

    private static string StateOf(NodeParts node) => node.Lifecycle.Phase switch
    {
        NodePhase.Starting => "starting",
        NodePhase.Forming => "forming",
        NodePhase.Confirming => "confirming",
        NodePhase.Serving => "serving",
        _ => "stopping",
    };
}
