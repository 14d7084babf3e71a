using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using Akka.TestKit.Xunit2;
using AkkaKv.Hosting;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Every way in which actors reach the store gives the same guarantees.</summary>
[Collection(SharedCluster.Name)]
public sealed class ActorAccessTests(SharedCluster shared)
    : TestKit(ActorTests.Hocon + "akka { actor.provider = remote, remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 } }")
{
    private readonly string _prefix = $"{Guid.NewGuid()}/";

    [Fact]
    public async Task Actor_of_the_dotnet_client_should_order_and_trace_requests()
    {
        await using var client = AkkaKvCluster.Connect(
            new AkkaKvOptions { Endpoints = [$"{shared.Cluster[0].Running.HttpAddress}"], Timeout = Eventually.Limit });
        await AssertLocalAccessAsync(await AkkaKvActor.StartAsync(Sys, client));
    }

    [Fact]
    public async Task Actor_of_the_akka_client_should_order_and_trace_requests()
    {
        await using var client = AkkaKvClient.Create(Sys, [$"127.0.0.1:{shared.Cluster[0].Port}"], new() { Timeout = Eventually.Limit });
        await AssertLocalAccessAsync(await AkkaKvActor.StartAsync(Sys, client));
        Assert.Equal(_prefix, (await client.PutAsync(_prefix, "direct")).KeyText);
        Assert.Equal(_prefix, (await client.SendAsync(new Get(_prefix))).KeyText);
    }

    [Fact]
    public async Task Router_should_order_and_trace_the_requests_of_a_local_actor() =>
        await AssertLocalAccessAsync(await shared.Cluster[1].Running.ActorSystem.ActorSelection("/user/kv").ResolveOne(Eventually.Limit));

    [Fact]
    public async Task Router_should_order_and_trace_the_requests_of_a_remote_actor()
    {
        AkkaKvSerialization.AddTo(Sys);
        var router = await Sys.ActorSelection($"akka.tcp://akkakv@127.0.0.1:{shared.Cluster[2].Port}/user/kv").ResolveOne(Eventually.Limit);
        await AssertOrderAsync(router);
        await AssertTracedAsync(router, parent => new TracedRequest(new Get(_prefix), parent));
    }

    private async Task AssertLocalAccessAsync(IActorRef kv)
    {
        await AssertOrderAsync(kv);
        await AssertTracedAsync(kv, _ => new Get(_prefix));
        await AssertTracedAsync(kv, _ => new PutValue<int>(_prefix, 1));

        kv.Tell(new Multiply(_prefix, 6), TestActor);
        kv.Tell(new GetValue<int>(_prefix), TestActor);
        await ExpectMsgAsync(new ValueUpdated<int>(_prefix, 6));
        Assert.Equal(6, (await ExpectMsgAsync<ValueRead<int>>()).Value);
    }

    private async Task AssertOrderAsync(IActorRef kv)
    {
        var keys = Enumerable.Range(0, 50).Select(number => $"{_prefix}{number}").ToList();
        foreach (var key in keys)
        {
            kv.Tell(new Put(key, "1"), TestActor);
            kv.Tell(new CorrelatedRequest(new Put(key, "2"), TestActor), TestActor);
            kv.Tell(new Get(key), TestActor);
        }

        var replies = new List<ClientReply>();
        await foreach (var message in ReceiveNAsync(3 * keys.Count))
            replies.Add((message as CorrelatedReply)?.Reply ?? (ClientReply)message);

        Assert.All(keys, key => Assert.Collection(
            replies.Where(reply => reply.KeyText == key),
            first => Assert.IsType<Written>(first),
            second => Assert.IsType<Written>(second),
            read => Assert.Equal("2"u8.ToArray(), Assert.IsType<Found>(read).Value.ToArray())));
    }

    private static async Task AssertTracedAsync(IActorRef kv, Func<ActivityContext, object> requestOf)
    {
        using var checkout = new Activity("checkout") { ActivityTraceFlags = ActivityTraceFlags.Recorded }.Start();
        var spans = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name is "AkkaKv.Client" or "AkkaKv.Node",
            Sample = (ref options) =>
                options.Parent.TraceId == checkout.TraceId ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
            ActivityStarted = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);

        await kv.Ask<ClientReply>(requestOf(checkout.Context), Eventually.Limit);

        Assert.Contains(spans, span => span.ParentSpanId == checkout.SpanId);
        Assert.Contains(spans, span => span.TraceId == checkout.TraceId && span.Source.Name == "AkkaKv.Node");
    }

    private sealed record Multiply(string Key, int Factor) : UpdateValue<int>(Key)
    {
        public override int Apply(int current) => current * Factor;
    }
}
