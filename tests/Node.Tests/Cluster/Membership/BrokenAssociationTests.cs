using System.Net;
using Akka.Actor;
using Akka.Remote;

namespace AkkaKv.Node.Tests;

[Soak("nodes")]
public sealed class BrokenAssociationTests
{
    [Fact]
    public async Task Rule_change_should_finish_when_Akka_messages_are_lost_one_way_while_lanes_work()
    {
        await using var cluster = await TestCluster.StartAsync(3, OneWayTransport.Hocon);
        var plan = await cluster.Http.PostAsync("/cluster/plan:rule?prefix=lock/&policy=strong", "");
        Assert.True(plan.Status == HttpStatusCode.OK, plan.Text);
        var provider = (IRemoteActorRefProvider)((ExtendedActorSystem)cluster[1].Running.ActorSystem).Provider;
        Assert.True(await provider.Transport.ManagementCommand(OneWayTransport.Break));

        var commit = await cluster.Http.PostAsync("/cluster/commit", "");

        Assert.True(commit.Status == HttpStatusCode.OK, commit.Text);
        foreach (var node in cluster.Nodes)
        {
            await Eventually.HoldsAsync(
                async () => (await node.Http.GetAsync("/cluster/rules")).Json.GetProperty("rules").EnumerateArray()
                    .Any(rule => rule.GetProperty("policy").GetString() == "strong"),
                $"the prefix is strong at {node.Name}");
        }
    }
}
