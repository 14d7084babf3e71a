using System.Collections.Concurrent;
using AkkaKv.Node.Tests;
using AkkaKv.Protocol;
using Microsoft.Playwright;

namespace AkkaKv.Browser.Tests;

[Collection(ConsoleInBrowser.Name)]
[Soak("tools")]
public sealed class ConsolePrefixDeletionTests(ConsoleInBrowser browser)
{
    [BrowserFact]
    public async Task Confirmed_deletion_should_keep_locks_later_writes_and_other_prefixes_and_mark_requests_for_the_audit_log()
    {
        await using var cluster = await OneNode.StartAsync("""akkakv { request.timeout = 30s, cluster.consistency.strong = ["café/lock"] }""");
        await using var kv = Connect(cluster);
        await kv.PutManyAsync(Keys("café/", 12).Append("café").Select(key => KeyValuePair.Create(key, "v")));
        var context = (await cluster.Http.PutAsync("/kv/caf%C3%A9/<b>siblings", "")).Context;
        foreach (var value in (string[])["a", "b"]) await cluster.Http.PutAsync("/kv/caf%C3%A9/<b>siblings", value, ("X-AkkaKv-Context", context));
        Assert.IsType<Acquired>(await kv.SendAsync(new Acquire("café/lock", Guid.NewGuid(), TimeSpan.FromHours(1))));
        await using var page = await browser.OpenAsync(cluster[0], "keys?prefix=caf%C3%A9/");
        var prefixLengths = new ConcurrentQueue<string?>();
        page.Tab.Request += (_, request) =>
        {
            if (request.Method == "DELETE") prefixLengths.Enqueue(request.Headers.GetValueOrDefault("x-akkakv-prefix-length"));
        };

        await page.Button("Delete prefix").ClickAsync();
        await ConsolePage.SeesAsync(Dialog(page), "Delete 13 keys with the prefix \"café/\"?");
        await page.Tab.Keyboard.PressAsync("Enter");
        await Assertions.Expect(Dialog(page)).ToBeHiddenAsync();
        Assert.Empty(prefixLengths);

        await page.Button("Delete prefix").ClickAsync();
        await ConsolePage.SeesAsync(Dialog(page), "and 3 more");
        await kv.PutAsync("café/0001", "changed");
        await kv.PutAsync("café/new", "v");
        await kv.DeleteAsync("café/0002");
        await page.Button("Delete 13 keys").ClickAsync();

        await ConsolePage.SeesAsync(page.Tab.Locator("#said"), "Deleted 12 of 13 keys. Kept 1 key that changed after the listing. Kept 1 held lock.");
        Assert.Equal(["café", "café/0001", "café/lock", "café/new"], await ListAsync(cluster, "caf"));
        Assert.Equal(Enumerable.Repeat("6", 13), prefixLengths);
        await page.Button("Close").ClickAsync();
        await Assertions.Expect(page.Tab.Locator(".key-list li a")).ToHaveCountAsync(3);
    }

    [BrowserFact]
    public async Task Failure_should_stop_the_deletion_and_report_what_remains()
    {
        await using var cluster = await OneNode.StartAsync("akkakv.request.timeout = 30s");
        await using var kv = Connect(cluster);
        await kv.PutManyAsync(Keys("job/", 1010).Select(key => KeyValuePair.Create(key, "v")));
        await using var page = await browser.OpenAsync(cluster[0], "keys?prefix=job/");
        var attempts = 0;
        await page.Tab.RouteAsync(url => url.Contains("/kv?key=", StringComparison.Ordinal), route => Interlocked.Increment(ref attempts) <= 5
            ? route.ContinueAsync()
            : route.FulfillAsync(new RouteFulfillOptions { Status = 503, Body = """{"error":"Timeout","message":"The write timed out."}""" }));

        await page.Button("Delete prefix").ClickAsync();
        await page.Button("Delete 1,010 keys").ClickAsync();

        await ConsolePage.SeesAsync(Dialog(page), "may or may not have been applied. The write timed out.");
        await ConsolePage.SeesAsync(Dialog(page), $"Deleted 5 of 1,010 keys{attempts - 5} delete");
        await ConsolePage.SeesAsync(Dialog(page), FormattableString.Invariant($"Stopped with {1010 - attempts:N0} keys not attempted."));
        Assert.Equal(5, (await ListAsync(cluster, "job/000")).Count);

        await page.Button("Close").ClickAsync();
        await page.Tab.RouteAsync(url => url.Contains("cursor=", StringComparison.Ordinal), route => route.AbortAsync());
        await page.Button("Delete prefix").ClickAsync();
        await ConsolePage.SeesAsync(Dialog(page), "Nothing was deleted");
    }

    private static ILocator Dialog(ConsolePage page) => page.Tab.GetByRole(AriaRole.Dialog);

    private static IEnumerable<string> Keys(string prefix, int count) => Enumerable.Range(0, count).Select(number => $"{prefix}{number:0000}");

    private static IAkkaKvClient Connect(TestCluster cluster) =>
        AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [$"{cluster[0].Running.HttpAddress}"], Timeout = Eventually.Limit });

    private static async Task<List<string?>> ListAsync(TestCluster cluster, string prefix) =>
    [
        .. (await cluster.Http.GetAsync($"/kv?order=key&prefix={prefix}")).Text.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => System.Text.Json.JsonElement.Parse(line).GetProperty("key").GetString()),
    ];
}
