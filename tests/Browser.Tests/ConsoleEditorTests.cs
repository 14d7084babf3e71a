using AkkaKv.Node.Tests;
using AkkaKv.Protocol;
using Microsoft.Playwright;

namespace AkkaKv.Browser.Tests;

[Collection(ConsoleInBrowser.Name)]
[Soak("tools")]
public sealed class ConsoleEditorTests(ConsoleInBrowser browser)
{
    [BrowserFact]
    public async Task Keys_page_should_reject_invalid_JSON_protect_locks_page_and_refresh()
    {
        await using var cluster = await OneNode.StartAsync("""akkakv { request.timeout = 30s, cluster.consistency.strong = ["lock/"] }""");
        await using var kv = AkkaKvCluster.Connect(
            new AkkaKvOptions { Endpoints = [$"{cluster[0].Running.HttpAddress}"], Timeout = Eventually.Limit });
        await kv.PutAsync("settings", Enumerable.Range(1, 1).ToArray());
        await kv.PutManyAsync(Enumerable.Range(0, 2100).Select(number => KeyValuePair.Create($"flat/{number:0000}", "v")));
        Assert.IsType<Acquired>(await kv.SendAsync(new Acquire("lock/a", Guid.NewGuid(), TimeSpan.FromHours(1)) { Name = "worker" }));

        await using var page = await browser.OpenAsync(cluster[0], "keys?prefix=flat/&key=settings");
        await page.Button("Edit").ClickAsync();
        await page.Tab.GetByLabel("Value", new PageGetByLabelOptions { Exact = true }).FillAsync("[1,]");
        await page.Button("Save").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator(".key-detail"), "not valid JSON");
        Assert.Equal("[1]", await kv.GetValueAsync<string>("settings"));

        await page.Button("Cancel").ClickAsync();
        await kv.PutAsync("settings", "changed");
        await page.Button("Refresh key").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator("pre").First, "changed");

        var rows = page.Tab.Locator(".key-list li a");
        await Assertions.Expect(rows).ToHaveCountAsync(2000);
        await page.Button("Load more keys").ClickAsync();
        await Assertions.Expect(rows).ToHaveCountAsync(2100);
        await kv.PutAsync("flat/-new", "v");
        await page.Button("Refresh list").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator(".key-list"), "flat/-new");

        await using var held = await browser.OpenAsync(cluster[0], "keys?key=lock/a");
        await ConsolePage.SeesAsync(held.Tab.Locator(".key-detail"), "This key is a held lock");
        await Assertions.Expect(held.Button("Edit")).ToBeDisabledAsync();
    }
}
