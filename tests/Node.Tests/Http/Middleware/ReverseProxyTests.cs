using System.Net;

namespace AkkaKv.Node.Tests;

/// <summary>Requests as a proxy on the node's machine forwards them, to a loopback node without users or tokens.</summary>
[Collection(SharedCluster.Name)]
public sealed class ReverseProxyTests(SharedCluster shared)
{
    [Theory]
    [InlineData("X-Forwarded-For", "192.0.2.7")]
    [InlineData("x-forwarded-for", "127.0.0.1")]
    [InlineData("X-Forwarded-Proto", "https")]
    [InlineData("X-Real-IP", "192.0.2.7")]
    [InlineData("Forwarded", "for=192.0.2.7")]
    [InlineData("Via", "1.1 proxy")]
    [InlineData("Host", "10.1.2.3:8080")]
    [InlineData("Host", "n1")]
    public async Task Forwarded_request_should_not_count_as_local(string name, string value)
    {
        Assert.Equal(HttpStatusCode.Forbidden, (await shared.Http.GetAsync("/cluster/status", (name, value))).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await shared.Http.PostAsync("/cluster/moves:resume", "", (name, value))).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await shared.Http.GetAsync("/kv?prefix=", (name, value))).Status);
        var put = await shared.Http.PutAsync("/kv/proxy/none", "x", (name, value));
        Assert.Equal(HttpStatusCode.Forbidden, put.Status);
        Assert.Contains("akkakv.security.allow-anonymous", put.Message, StringComparison.Ordinal);
        Assert.Empty((await shared.Http.GetAsync("/whoami", (name, value))).Json.GetProperty("grants").EnumerateArray());
        Assert.Equal(HttpStatusCode.OK, (await shared.Http.GetAsync("/health/ready", (name, value))).Status);
    }

    [Fact]
    public async Task Http_1_0_request_should_not_count_as_local()
    {
        using var http = new HttpClient { BaseAddress = shared.Http.Address, DefaultRequestVersion = HttpVersion.Version10 };
        Assert.Equal(HttpStatusCode.Forbidden, (await http.GetAsync(new Uri("/cluster/status", UriKind.Relative))).StatusCode);
        Assert.Equal(HttpStatusCode.Forbidden, (await http.GetAsync(new Uri("/kv/proxy/none", UriKind.Relative))).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync(new Uri("/health/ready", UriKind.Relative))).StatusCode);
    }

    [Theory]
    [InlineData("http://localhost:9", "same-origin", HttpStatusCode.NoContent)]
    [InlineData("http://localhost:9", "same-site", HttpStatusCode.Forbidden)]
    [InlineData("https://unknown.example", "same-origin", HttpStatusCode.Forbidden)]
    public async Task Page_behind_a_proxy_should_need_the_same_origin_and_a_known_host(string origin, string site, HttpStatusCode status) =>
        Assert.Equal(status, (await shared.Http.PutAsync("/kv/proxy/page", "x", ("Origin", origin), ("Sec-Fetch-Site", site))).Status);

    [Fact]
    public async Task Weakened_etag_should_still_guard_a_write()
    {
        var condition = ("If-Match", $"W/{(await shared.Http.PutAsync("/kv/proxy/etag", "1")).ETag}");
        Assert.Equal(HttpStatusCode.NoContent, (await shared.Http.PutAsync("/kv/proxy/etag", "2", condition)).Status);
        Assert.Equal(HttpStatusCode.PreconditionFailed, (await shared.Http.PutAsync("/kv/proxy/etag", "3", condition)).Status);
    }
}
