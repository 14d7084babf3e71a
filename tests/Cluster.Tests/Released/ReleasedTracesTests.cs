using System.Diagnostics;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Traced requests have a field that nodes before 0.3.0 do not know.</summary>
[Soak("upgrades")]
public sealed class ReleasedTracesTests
{
    [ReleaseTheory]
    [InlineData(ReleasedBuild.Fourth)]
    [InlineData(ReleasedBuild.Fifth)]
    [InlineData(ReleasedBuild.Latest)]
    public async Task Released_nodes_should_serve_traced_requests(string release)
    {
        // The new node passes traces to its peers only if it exports them. No collector has to listen.
        var exporter = $"akkakv.metrics.otlp-endpoint = \"http://127.0.0.1:{LoopbackPorts.Reserve()}\"";
        await using var cluster = await ProcessCluster.StartReleasedAsync(
            release, "akkakv.cluster.partitions = 16", hoconOf: node => node == 0 ? exporter : "", upgraded: 1);
        await cluster.UntilReadyAsync(0, 1, 2);
        await using var client = AkkaKvClient.Connect(cluster.Contacts, new AkkaKvClientOptions { Timeout = Eventually.Limit });
        using var trace = new Activity("application") { ActivityTraceFlags = ActivityTraceFlags.Recorded };
        trace.Start();

        // Each node coordinates some of these keys.
        foreach (var key in Enumerable.Range(0, 30).Select(number => $"traced-{number}"))
        {
            Assert.IsType<Written>(await client.SendAsync(new Put(key, "value") { W = Consistency.All }));
            var found = Assert.IsType<Found>(await client.SendAsync(new Get(key) { R = Consistency.All }));
            Assert.Equal("value"u8.ToArray(), found.Value.ToArray());
        }
    }
}
