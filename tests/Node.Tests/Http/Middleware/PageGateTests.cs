using System.Net;

namespace AkkaKv.Node.Tests;

/// <summary>Same-origin and cross-origin requests from a local browser.</summary>
[Collection(SharedCluster.Name)]
public sealed class PageGateTests(SharedCluster shared)
{
    private KvHttp Http => shared.Http;

    [Fact]
    public async Task Cross_origin_change_should_be_rejected()
    {
        (string, string)[][] foreign =
        [
            [("Origin", "http://evil.example")], [("Origin", "null")], [("Origin", "http://127.0.0.1:1")], [("Origin", $"https://{Http.Address.Authority}x")],
            [("Sec-Fetch-Site", "cross-site")], [("Sec-Fetch-Site", "cross-site"), ("Origin", $"http://{Http.Address.Authority}")],
        ];
        foreach (var headers in foreign)
        {
            var refused = await Http.PutAsync("/kv/of-others", "x", headers);
            Assert.Equal((HttpStatusCode.Forbidden, "ForeignOrigin"), (refused.Status, refused.Error));
            Assert.Contains("akkakv.http.hosts", refused.Message, StringComparison.Ordinal);
            Assert.Equal(HttpStatusCode.Forbidden, (await Http.DeleteAsync("/kv/of-others", headers)).Status);
            Assert.Equal(HttpStatusCode.Forbidden, (await Http.PostAsync("/kv:put", """{"writes":[{"key":"of-others","value":"x"}]}""", headers)).Status);
            Assert.Equal(HttpStatusCode.Forbidden, (await Http.PostAsync("/cluster/repair:pause?partition=3", "", headers)).Status);
            // The browser hides this response from the page.
            Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync("/kv/of-others", headers)).Status);
        }

        Assert.Equal(HttpStatusCode.NoContent, (await Http.PutAsync("/kv/own-page", "x", ("Origin", $"http://{Http.Address.Authority}"), ("Sec-Fetch-Site", "same-origin"))).Status);
    }

    [Theory]
    [InlineData("evil.example", false)]
    [InlineData("evil.example:8080", false)]
    [InlineData("127.0.0.1.evil.example", false)]
    [InlineData("localhost.evil.example", false)]
    [InlineData("localhost:9", true)]
    [InlineData("LocalHost", true)]
    [InlineData("127.0.0.1", true)]
    [InlineData("10.1.2.3:8080", true)]
    [InlineData("[::1]:8080", true)]
    [InlineData("n1:8080", true)]
    public async Task Local_caller_should_need_a_host_name_that_cannot_be_rebound(string host, bool isTaken)
    {
        foreach (var path in new[] { "/cluster/status", "/kv?limit=1", "/metrics" })
        {
            var response = await Http.GetAsync(path, ("Host", host));
            Assert.Equal(isTaken ? HttpStatusCode.OK : HttpStatusCode.MisdirectedRequest, response.Status);
            if (!isTaken) Assert.Contains("akkakv.http.hosts", response.Message, StringComparison.Ordinal);
        }

        Assert.Equal(HttpStatusCode.OK, (await Http.GetAsync("/health/live", ("Host", host))).Status);
    }

    [Fact]
    public async Task Stored_value_should_not_act_as_a_page()
    {
        await Http.PutAsync("/kv/page", "<script>alert(1)</script>", ("Content-Type", "text/html"));
        foreach (var path in new[] { "/kv/page", "/kv?limit=1" })
        {
            var page = await Http.GetAsync(path, ("Accept", "text/html"));
            Assert.Equal(("nosniff", "sandbox"), (page.Header("X-Content-Type-Options"), page.Header("Content-Security-Policy")));
        }
    }
}
