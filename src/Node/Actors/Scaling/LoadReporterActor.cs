using Akka.Actor;
using Akka.Cluster;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/load</c>: reports this node's load and disk space to the autoscaler, and a detailed report to members that serve a
/// status request.
/// </summary>
/// <remarks>
/// <code>
/// LoadQuery         -> LoadReport
/// NodeReportQuery   -> NodeReport
/// </code>
/// </remarks>
internal sealed class LoadReporterActor : ReceiveActor
{
    public const string Path = "/user/akkakv/load";

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(1);

    public LoadReporterActor(NodeParts node)
    {
        Receive<LoadQuery>(_ => Sender.Tell(LoadOf(node)));
        Receive<NodeReportQuery>(query => Sender.Tell(new NodeReport(node.Context.Self.Value, SelfReport.Of(node, query.WithHistory))));
    }

    public static Props Props(NodeParts node) => Akka.Actor.Props.Create(() => new LoadReporterActor(node));

    /// <summary>Queries a member's reporter. Returns null on timeout, or if the local actor system terminates.</summary>
    public static async Task<NodeReport?> AskAsync(ActorSystem system, NodeAddress member, NodeReportQuery query)
    {
        var self = Cluster.Get(system).SelfAddress;
        var reporter = system.ActorSelection(new RootActorPath(new Address(self.Protocol, self.System, member.Host, member.Port)) + Path);
        try
        {
            return await reporter.Ask<NodeReport>(query, ResponseTimeout).ConfigureAwait(false);
        }
        catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
        {
            return null;
        }
    }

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
