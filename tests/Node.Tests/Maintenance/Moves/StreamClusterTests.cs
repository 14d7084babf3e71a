using System.Diagnostics.Metrics;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>A fourth node joins over each kind of connection.</summary>
[Soak("nodes")]
public sealed class StreamClusterTests
{
    private const int Keys = 100;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Node_should_join_over_tls_streams_or_without_lane_connections(bool usesTls)
    {
        using var authority = new TestAuthority();
        var transport = usesTls ? authority.Hocon("n") : $"akkakv.lanes.public-port = {LoopbackPorts.Reserve()}";
        await using var cluster = new TestCluster(4, "akkakv.cluster { partitions = 16, auto-commit = on }\n" + transport);
        await Task.WhenAll(cluster.Nodes.Take(3).Select(node => node.StartAndServeAsync()));
        await using (var client = AkkaKvClient.Connect(
            [$"127.0.0.1:{cluster[0].Port}"], new AkkaKvClientOptions { Timeout = Eventually.Limit, Tls = usesTls ? authority.Peer("client") : null }))
        {
            await Task.WhenAll(Enumerable.Range(0, Keys).Select(key => client.PutAsync($"key-{key}", "value")));
        }

        var served = 0L;
        using var listener = new MeterListener();
        listener.SetMeasurementEventCallback<long>((_, bytes, _, _) => Interlocked.Add(ref served, bytes));
        foreach (var node in cluster.Nodes.Take(3)) listener.EnableMeasurementEvents(node.Running.Parts.Context.Meters.StreamedBytes);
        listener.Start();

        await cluster[3].StartAndServeAsync();
        await Eventually.HoldsAsync(() => cluster.Nodes.All(node => IsAtRest(node.Running.Parts)), "the partitions have moved");

        Assert.Equal(3 * Keys, cluster.Nodes.Sum(node => StoreScan.Of(node.Running.Parts.Disk.Stores, default, RowKey.End).Count()));
        Assert.Equal(usesTls, Interlocked.Read(ref served) > 0);
        Assert.Equal(12, cluster[3].Running.Parts.Moves.Progress.CompletedPartitions);
    }

    private static bool IsAtRest(NodeParts node) => node.Context.Ring is { IsMoving: false, Document.Members.Length: 4 } ring
        && node.Disk.AppliedRing.Epoch == ring.Epoch && node.Moves.Report(node.Context.Self, ring.Epoch).HoldsOnlyItsOwn;
}
