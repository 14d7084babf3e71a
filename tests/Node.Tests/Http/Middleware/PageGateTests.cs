using System.Net;
using Microsoft.AspNetCore.Http;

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
    [InlineData("[::1]:8080", true)]
    [InlineData("shop.localhost.", true)]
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

    /// <summary>A browser reaches a container's published port from the address of a bridge.</summary>
    [Theory]
    [InlineData("on", "http://page.example:8081/kv", 421)]
    [InlineData("on", "http://page.example:8081/cluster/status", 421)]
    [InlineData("on", "http://kv.example:8081/kv", null)]
    [InlineData("on", "http://192.0.2.2:8081/kv", null)]
    [InlineData("on", "http://n1:8081/kv", null)]
    [InlineData("on", "http://page.example:8081/metrics", null)]
    [InlineData("on", "https://page.example:8081/kv", null)]
    [InlineData("off", "http://page.example:8081/kv", null)]
    public void Remote_caller_should_need_a_known_host_name_if_it_could_be_anonymous(string allowsAnonymous, string address, int? status)
    {
        var settings = NodeSettings.FromHocon($"akkakv {{ node.name = n1, http.hosts = [kv.example], security.allow-anonymous = {allowsAnonymous} }}");
        var url = new Uri(address);
        var http = new DefaultHttpContext
        {
            Connection = { RemoteIpAddress = IPAddress.Parse("192.0.2.1") },
            Request = { Method = "GET", Scheme = url.Scheme, Host = new HostString(url.Authority), Path = url.AbsolutePath },
        };
        // A page can send credentials too, which a cluster without users would ignore.
        http.Request.Headers.Authorization = "Basic YTpi";

        Assert.Equal(status, PageGate.RejectionOf(http, settings)?.Status);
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
