using System.Net;

namespace AkkaKv.Node.Tests;

[Collection(SharedCluster.Name)]
public sealed class HeadRoutesTests(SharedCluster shared)
{
    private KvHttp Http => shared.Http;

    [Theory]
    [InlineData("/health/live")]
    [InlineData("/health/ready")]
    [InlineData("/cluster/status")]
    [InlineData("/cluster/ring")]
    [InlineData("/cluster/akka/events")]
    [InlineData("/lanes")]
    [InlineData("/metrics")]
    [InlineData("/kv?limit=1")]
    public async Task Head_should_respond_like_get_without_a_body(string target)
    {
        var head = await Http.HeadAsync(target);

        Assert.Equal(HttpStatusCode.OK, head.Status);
        Assert.Empty(head.Body);
    }

    [Theory]
    [InlineData("application/json")]
    [InlineData("text/plain")]
    public async Task Head_of_a_key_should_have_the_headers_of_get(string accept)
    {
        await Http.PutAsync("/kv/head", new string('x', 100_000), ("Content-Type", "text/plain"));
        var get = await Http.GetAsync("/kv/head", ("Accept", accept));
        var head = await Http.HeadAsync("/kv/head", ("Accept", accept));

        Assert.Empty(head.Body);
        Assert.Equal(Described(get), Described(head));
        Assert.Equal(HttpStatusCode.NotFound, (await Http.HeadAsync("/kv/no-head")).Status);
        Assert.Equal(HttpStatusCode.NotModified, (await Http.HeadAsync("/kv/head", ("Accept", accept), ("If-None-Match", get.ETag))).Status);
    }

    private static IEnumerable<KeyValuePair<string, string>> Described(KvResponse response) =>
        response.Headers.Where(header => header.Key != "Date").OrderBy(header => header.Key, StringComparer.Ordinal);
}
