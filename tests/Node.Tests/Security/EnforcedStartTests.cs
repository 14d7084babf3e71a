using System.Net;
using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.TestPolicy;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class EnforcedStartTests
{
    private const string Token = "0123456789abcdef";
    private const string Setting = "akkakv.cluster.start-enforced = on\n";

    [Fact]
    public async Task First_ring_should_reject_anonymous_clients_until_the_token_adds_a_user()
    {
        await using var cluster = new TestCluster(3, $"{Setting}akkakv {{ http.admin-token = {Token}, redis.port = 0, request.timeout = 30s }}");
        await Task.WhenAll(cluster.Nodes.Select(node => node.StartAndServeAsync()));

        foreach (var node in cluster.Nodes)
        {
            Assert.Equal(1, node.Running.Parts.Context.Ring!.Epoch);
            Assert.Equal(HttpStatusCode.Unauthorized, (await node.Http.PutAsync("/kv/key", "value")).Status);
            Assert.Equal(HttpStatusCode.Unauthorized, (await node.Http.PostAsync("/cluster/access:mode?mode=off", "")).Status);
            using var redis = await node.ConnectRedisAsync();
            Assert.StartsWith("Error NOAUTH", await redis.TextAsync("GET", "key"), StringComparison.Ordinal);
            using var lane = await RawLane.OpenAsync(node, RawLane.Hello());
            Assert.IsType<Unauthorized>(await lane.AskAsync(new Get("key")));
        }

        var token = ("Authorization", $"Bearer {Token}");
        var added = await cluster.Http.PostAsync("/cluster/users:add?name=root", $$"""{"password":"{{PasswordOf("root")}}"}""", token);
        Assert.Equal(HttpStatusCode.OK, added.Status);
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/users:grant?name=root&right=admin&prefix=", "", token)).Status);
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.GetAsync("/cluster/users", Basic("root"))).Status);
        Assert.Equal(HttpStatusCode.Conflict, (await cluster.Http.PostAsync("/cluster/users:remove?name=root", "", token)).Status);
    }

    [Fact]
    public void Setting_should_require_an_admin_token()
    {
        var error = Assert.Throws<SettingsException>(() => NodeSettings.FromHocon($"{Setting}akkakv.node.name = n1"));

        Assert.Contains("nobody could add the first user", error.Message, StringComparison.Ordinal);
    }
}
