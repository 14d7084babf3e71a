namespace AkkaKv.Node;

/// <summary><c>GET /cluster/disks</c>: the local stores, the last known state of the peers' disks, and slow replicas.</summary>
internal static class DisksEndpoint
{
    public static HttpRoute Route => new("GET /cluster/disks", RouteRule.Viewer, HandleAsync,
        () => ApiOperation.Returning<DisksResponse>("disks", "Get the state of the node's storage"));

    private static Task HandleAsync(HttpContext http, NodeParts node)
    {
        var disk = node.Disk;
        var isConfirmed = disk.Identity.IsConfirmed;
        return DiagnosticResponse.SendAsync(http, new DisksResponse
        {
            Node = node.Context.Settings.Name,
            ReplicaId = node.Context.Self.ToString(),
            Directory = node.Context.Settings.DataDirectory,
            IsHealthy = isConfirmed && disk.AcceptsWrites && disk.Lost.All(lost => lost.IsEmpty),
            IsConfirmed = isConfirmed,
            WaitingFor = isConfirmed ? null : disk.Identity.WaitingFor,
            Notices = [.. disk.Directory.Notices],
            Stores = [.. Enumerable.Range(0, disk.Stores.Length).Select(store => DescribeStore(node, store))],
            Rebuild = new RebuildInfo
            {
                RowsFetched = disk.Rebuild.Rows,
                BytesFetched = disk.Rebuild.Bytes,
                RangesDone = disk.Rebuild.RangesDone,
                WaitingFor = disk.Rebuild.WaitingFor,
            },
            Peers = [.. DescribePeers(node)],
            Slow = [.. DescribeSlowReplicas(node)],
        });
    }

    private static StoreInfo DescribeStore(NodeParts node, int store)
    {
        var engine = node.Disk.Stores[store];
        var commits = engine.Statistics.Commits;
        return new StoreInfo
        {
            Store = store,
            State = engine.State.Name,
            Cause = engine.State.Cause?.Message,
            SyncedSequence = engine.SyncedSequence,
            MeanSyncMilliseconds = commits.Syncs == 0 ? 0 : Math.Round(commits.SyncTime.TotalMilliseconds / commits.Syncs, 3),
            Lost =
            [
                .. node.Disk.Lost[store].All.Select(range => new LostRangeInfo
                {
                    From = Convert.ToHexString(range.From.Span),
                    Until = Convert.ToHexString(range.Until.Span),
                    Because = range.What,
                }),
            ],
        };
    }

    private static IEnumerable<PeerDiskInfo> DescribePeers(NodeParts node)
    {
        foreach (var member in node.Context.Ring?.Members ?? [])
        {
            if (node.Peers.Progress.Of(member.ReplicaId) is not { } known) continue;
            yield return new PeerDiskInfo
            {
                Name = member.Name,
                ReplicaId = member.ReplicaId.ToString(),
                Starts = known.Starts,
                Synced = [.. known.Stores.Select(store => store.Synced)],
            };
        }
    }

    private static IEnumerable<SlowReplicaInfo> DescribeSlowReplicas(NodeParts node)
    {
        foreach (var (replica, milliseconds) in node.Peers.Slow)
            yield return new SlowReplicaInfo { Name = node.Context.NameOf(replica), ReadMilliseconds = milliseconds };
    }
}
