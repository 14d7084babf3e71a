using System.Diagnostics;
using System.Net;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class OtlpTests
{
    [Fact]
    public async Task Metrics_should_be_sent_to_an_otlp_collector()
    {
        await using var collector = await OtlpReceiver.StartAsync();
        await using var cluster = await OneNode.StartAsync(
            $"akkakv.metrics {{ prometheus = off, otlp-endpoint = \"{collector.Url}\", otlp-interval = 100ms }}");

        // Runtime metrics arrive first. The node's metrics appear once its stores are open.
        var exports = collector.Exports.Select(export => (export.Path, Body: export.Body.ToString(Encoding.Latin1)))
            .Where(export => export.Body.Contains("akkakv.requests.active", StringComparison.Ordinal));
        await Eventually.HoldsAsync(exports.Any, "the collector receives the node's metrics");

        var (path, body) = exports.First();
        Assert.Equal("/opentelemetry.proto.collector.metrics.v1.MetricsService/Export", path);
        // Protobuf tags and lengths separate an attribute's name from its value.
        Assert.Matches(@"(?s)service\.name.{4,10}akkakv", body);
        Assert.Matches(@"(?s)service\.instance\.id.{4,10}n1", body);
        Assert.Equal(HttpStatusCode.NotFound, (await cluster.Http.GetAsync("/metrics")).Status);
    }

    [Fact]
    [Soak("nodes")]
    public async Task Sampled_trace_should_continue_through_the_coordinator_and_the_replicas()
    {
        await using var collector = await OtlpReceiver.StartAsync();
        await using var cluster = await TestCluster.StartAsync(
            4, RedisCluster.Hocon + RedisCluster.LongTimeouts + $"akkakv {{ cluster.expect = 4, metrics.otlp-endpoint = \"{collector.Url}\" }}");
        await using var lanes = AkkaKvClient.Connect([$"127.0.0.1:{cluster[0].Port}"], new AkkaKvClientOptions { Timeout = Eventually.Limit });
        await using var batches = AkkaKvCluster.Connect(
            new AkkaKvOptions { Endpoints = [cluster.Http.Address.Authority], Timeout = Eventually.Limit, DisableDirectConnections = true });
        var roots = new List<ActivityContext>();

        await cluster.Http.PutAsync("/kv/unsampled", "secret", ("traceparent", $"00-{new string('a', 32)}-{new string('b', 16)}-00"));
        // One of the four nodes is not an owner, and forwards the write.
        foreach (var node in cluster.Nodes) await TraceAsync(() => node.Http.PutAsync("/kv/secret?w=all", "secret", ("traceparent", Activity.Current!.Id!)));
        await TraceAsync(() => lanes.SendAsync(new Get("secret") { R = Consistency.All }));
        await TraceAsync(() => batches.SendAsync(new Put("redis/secret", "secret")));
        await TraceAsync(() => lanes.SendAsync(new Transact([], [new Put("redis/a", "secret"), new Put("redis/b", "secret")])));
        await TraceAsync(() => batches.SendAsync(new ListKeys { R = Consistency.All }));

        await Eventually.HoldsAsync(
            () => Task.FromResult(roots.TrueForAll(root => ReplicasOf(root).Count() >= 2)),
            () => $"each trace reaches two replicas, but they have {string.Join(", ", roots.Select(root => ReplicasOf(root).Count()))}");
        Assert.Equal(roots.Select(root => root.TraceId.ToHexString()).ToHashSet(), collector.Spans.Select(span => span.TraceId).ToHashSet());
        Assert.Distinct(collector.Spans.Select(span => span.Id));
        Assert.All(collector.Spans, span => Assert.DoesNotContain("secret", span.Text, StringComparison.Ordinal));

        async Task TraceAsync(Func<Task> send)
        {
            using var root = new Activity("application") { ActivityTraceFlags = ActivityTraceFlags.Recorded };
            roots.Add(root.Start().Context);
            await send();
        }

        IEnumerable<string> ReplicasOf(ActivityContext root)
        {
            var spans = collector.Spans.Where(span => span.TraceId == root.TraceId.ToHexString()).ToList();
            var nodes = from server in spans
                        join coordinator in spans on server.Id equals coordinator.ParentId
                        join replica in spans on coordinator.Id equals replica.ParentId
                        where replica.Name.StartsWith("replica ", StringComparison.Ordinal)
                        select replica.Node;
            return nodes.Distinct();
        }
    }
}
