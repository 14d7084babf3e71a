namespace AkkaKv.Node;

/// <summary><c>GET /cluster/exchanges</c>: the latest Merkle tree comparison of each partition that this node shares with others.</summary>
internal static class ExchangesEndpoint
{
    public static HttpRoute Route => new("GET /cluster/exchanges", RouteRule.Viewer, HandleAsync,
        () => ApiOperation.Returning<ExchangesResponse>("exchanges", "Get the node's anti-entropy progress"));

    private static Task HandleAsync(HttpContext http, NodeParts node)
    {
        var (settings, repairs) = (node.Context.Settings.Repair, node.Repairs);
        var totals = repairs.Totals;
        return DiagnosticResponse.SendAsync(http, new ExchangesResponse
        {
            Node = node.Context.Settings.Name,
            Enabled = settings.IsEnabled,
            IntervalSeconds = settings.Interval.TotalSeconds,
            OldestExchangeSeconds = Math.Round(repairs.OldestSeconds, 1),
            Leaves = 1 << settings.LeafBits,
            Blocks = node.Disk.Leaves.Sum(leaves => leaves.Shape.Blocks),
            BlocksToCheck = node.Disk.Leaves.Sum(leaves => leaves.DoubtfulBlocks),
            Totals = new ExchangeTotalsInfo
            {
                Exchanges = repairs.Exchanges,
                Differences = totals.Differences,
                RecordsSent = totals.RecordsSent,
                RecordsReceived = totals.RecordsReceived,
                BytesSent = totals.BytesSent,
                BytesReceived = totals.BytesReceived,
            },
            Partitions = [.. repairs.Owned.Order().Select(partition => Describe(node, partition))],
        });
    }

    private static PartitionExchangeInfo Describe(NodeParts node, int partition)
    {
        if (node.Repairs.Of(partition) is not { } latest) return new PartitionExchangeInfo { Partition = partition };
        var report = latest.Report;
        return new PartitionExchangeInfo
        {
            Partition = partition,
            Peer = node.Context.NameOf(latest.Peer),
            Outcome = report.Outcome.ToString().ToLowerInvariant(),
            Detail = report.Detail.Length > 0 ? report.Detail : null,
            EndedAt = latest.EndedAt,
            LastWholeAt = latest.WholeAt,
            Differences = report.Differences,
            RecordsSent = report.RecordsSent,
            RecordsReceived = report.RecordsReceived,
            BytesSent = report.BytesSent,
            BytesReceived = report.BytesReceived,
        };
    }
}
