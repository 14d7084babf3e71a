using Akka.Actor;
using Akka.Cluster;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Queries the actors that have the same path on every member, through the node's current actor system. Thread-safe.</summary>
/// <remarks>A query returns null on timeout, if another node has the member's address, or if no local actor system is running.</remarks>
internal sealed class MemberActors(NodeLifecycle life, MemberAddresses addresses)
{
    /// <summary>The path of the <see cref="LoadReporterActor"/>.</summary>
    public const string ReporterPath = "/user/akkakv/load";

    /// <summary>The path of the <see cref="ReclaimActor"/>.</summary>
    private const string ReclaimPath = "/user/akkakv/reclaim";

    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CompactionTimeout = TimeSpan.FromSeconds(5);

    public Task<NodeReport?> RequestReportAsync(RingMember member, NodeReportQuery query) =>
        AskAsync(member, ReporterPath, query, ReportTimeout);

    public Task<NodeReport?> QueryDiagnosticsAsync(RingMember member, DiagnosticQuery query) =>
        AskAsync(member, ReporterPath, query, MemberQueries.Timeout);

    public Task<NodeReport?> QueryCompactionAsync(RingMember member, CompactionQuery query) =>
        AskAsync(member, ReclaimPath, query, CompactionTimeout);

    private async Task<NodeReport?> AskAsync(RingMember member, string path, object query, TimeSpan timeout)
    {
        if (life.System is not { } system) return null;
        var self = Cluster.Get(system).SelfAddress;
        var target = addresses.Of(member);
        var actor = system.ActorSelection(new RootActorPath(new Address(self.Protocol, self.System, target.Host, target.Port)) + path);
        try
        {
            var report = await actor.Ask<NodeReport>(query, timeout).ConfigureAwait(false);
            return report.Replica == member.ReplicaId.Value ? report : null;
        }
        catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
        {
            return null;
        }
    }
}
