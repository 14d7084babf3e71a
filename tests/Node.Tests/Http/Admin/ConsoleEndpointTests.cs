using System.Net;
using System.Text.RegularExpressions;

namespace AkkaKv.Node.Tests;

[Collection(SharedCluster.Name)]
public sealed partial class ConsoleEndpointTests(SharedCluster shared)
{
    private const int MostBytes = 300_000;

    private KvHttp Http => shared.Http;

    [Fact]
    public async Task Root_should_lead_a_browser_to_the_console_and_tell_others_in_one_line_what_this_is()
    {
        using var handler = new HttpClientHandler { AllowAutoRedirect = false };
        using var client = new HttpClient(handler);
        var browser = await new KvHttp(client, Http.Address).GetAsync("/", ("Accept", "text/html,application/xhtml+xml,*/*;q=0.8"));
        Assert.Equal((HttpStatusCode.Redirect, "console"), (browser.Status, browser.Header("Location")));

        var curl = await Http.GetAsync("/", ("Accept", "*/*"));
        Assert.Equal(HttpStatusCode.OK, curl.Status);
        Assert.Equal("This is AkkaKv node n1. Keys are under /kv/, and the web console is at /console.\n", curl.Text);
    }

    [Fact]
    public async Task Files_should_be_small_and_the_page_should_load_and_run_nothing_else()
    {
        var bytes = 0;
        foreach (var name in ConsoleEndpoint.Names.Append(""))
        {
            var file = await Http.GetAsync($"/console/{name}".TrimEnd('/'));
            Assert.Equal((HttpStatusCode.OK, "nosniff", "DENY"), (file.Status, file.Header("X-Content-Type-Options"), file.Header("X-Frame-Options")));
            var policy = file.Header("Content-Security-Policy")!;
            foreach (var rule in new[] { "default-src 'none'", "script-src 'self'", "style-src 'self'", "connect-src 'self'", "frame-ancestors 'none'" })
                Assert.Contains(rule, policy.Split("; "));
            Assert.DoesNotContain("unsafe", policy, StringComparison.Ordinal);
            Assert.DoesNotMatch(Elsewhere(), file.Text);
            Assert.DoesNotMatch(Markup(), file.Text);
            if (name.Length > 0) bytes += file.Body.Length;
            Assert.Equal(HttpStatusCode.NotModified, (await Http.GetAsync($"/console/{name}".TrimEnd('/'), ("If-None-Match", file.ETag))).Status);
        }

        Assert.InRange(bytes, 1, MostBytes);
        Assert.Equal((HttpStatusCode.NotFound, "UnknownPath"), (await Http.GetAsync("/console/none.js") is var none ? (none.Status, none.Error) : default));
    }

    /// <summary>Matches an external URL, but not an XML namespace.</summary>
    [GeneratedRegex(@"https?://(?!www\.w3\.org/2000/svg)")]
    private static partial Regex Elsewhere();

    /// <summary>Matches APIs that parse text as markup, which would allow script injection.</summary>
    [GeneratedRegex(@"innerHTML|outerHTML|insertAdjacentHTML|document\.write|\beval\(|new Function|<script>|\son\w+=")]
    private static partial Regex Markup();
}
