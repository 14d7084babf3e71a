using System.Net;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class ReservedPrefixKeysTests
{
    [Fact]
    public async Task Application_key_under_the_reserved_prefix_should_be_reported_listed_and_deletable()
    {
        await using var cluster = new TestCluster(
            nodes: 1, RedisCluster.LongTimeouts + "akkakv.cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1 }");
        await cluster.StartAllAsync();
        string[] own = ["restore", "last-backup", "redis/cursor/7"];
        foreach (var name in own.Append("mine"))
        {
            var put = new Put(Encoding.UTF8.GetBytes($"\0akkakv/{name}"), "{}"u8.ToArray()) { IsFromNode = true };
            Assert.IsNotAssignableFrom<RequestFailure>(await cluster[0].Running.Parts.Traffic.Router.AskAsync(put, Eventually.Limit));
        }

        await Eventually.HoldsAsync(() => StatusContainsAsync("n1 holds 1 key that"), "the key is reported");
        foreach (var order in (string[])["key", "token"])
        {
            var listing = await cluster.Http.GetAsync($"/kv?prefix=%00akkakv/&order={order}");
            Assert.Equal("\0akkakv/mine", listing.Json.GetProperty("key").GetString());
        }

        foreach (var name in own)
        {
            Assert.Equal(HttpStatusCode.BadRequest, (await cluster.Http.GetAsync($"/kv?key=%00akkakv/{name}")).Status);
            Assert.Equal(HttpStatusCode.BadRequest, (await cluster.Http.DeleteAsync($"/kv?key=%00akkakv/{name}")).Status);
        }

        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.GetAsync("/kv?key=%00akkakv/mine")).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await cluster.Http.PutAsync("/kv?key=%00akkakv/mine", "new")).Status);
        Assert.Equal(HttpStatusCode.NoContent, (await cluster.Http.DeleteAsync("/kv?key=%00akkakv/mine")).Status);
        await Eventually.HoldsAsync(async () => !await StatusContainsAsync("reserved-keys"), "the finding ends");

        async Task<bool> StatusContainsAsync(string text) =>
            (await cluster.Http.GetAsync("/cluster/status")).Text.Contains(text, StringComparison.Ordinal);
    }
}
