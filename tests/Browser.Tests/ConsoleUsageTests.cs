using AkkaKv.Node.Tests;
using Microsoft.Playwright;

namespace AkkaKv.Browser.Tests;

[Collection(ConsoleInBrowser.Name)]
[Soak("tools")]
public sealed class ConsoleUsageTests(ConsoleInBrowser browser)
{
    [BrowserFact]
    public async Task Usage_should_show_prefix_sizes_slow_requests_and_clients()
    {
        await using var cluster = await OneNode.StartAsync("akkakv { metrics.slow-request = 1ms, request.timeout = 30s }");
        await PutAsync();
        await using var page = await browser.OpenAsync(cluster[0], "usage");

        await page.Tab.GetByRole(AriaRole.Link, new PageGetByRoleOptions { Name = "<b>logs/" }).ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator("#sizes tbody"), "<b>logs/today");
        await Eventually.HoldsAsync(() => ShowsAsync("#slow-log", "put <b>logs/today"), "the slow log shows the write");
        await Eventually.HoldsAsync(() => ShowsAsync("#clients", "127.0.0.1"), "the client is listed");
        await page.Tab.Locator("[data-connection]").First.ClickAsync();
        await page.Button("Close").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator("#said"), "Closed n1/");

        Task PutAsync() => cluster.Http.PutAsync("/kv/%3Cb%3Elogs/today", new byte[9_000]);

        async Task<bool> ShowsAsync(string section, string text)
        {
            await PutAsync();
            return (await page.Tab.Locator(section).InnerTextAsync()).Contains(text, StringComparison.Ordinal);
        }
    }
}
