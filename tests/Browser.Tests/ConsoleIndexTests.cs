using AkkaKv.Node.Tests;
using Microsoft.Playwright;

namespace AkkaKv.Browser.Tests;

[Collection(ConsoleInBrowser.Name)]
[Soak("tools")]
public sealed class ConsoleIndexTests(ConsoleInBrowser browser)
{
    [BrowserFact]
    public async Task Query_should_show_its_keys_or_its_error_and_survive_a_reload()
    {
        await using var cluster = await OneNode.StartAsync("akkakv.request.timeout = 30s");
        await cluster[0].DeclareIndexesAsync(("by-user", "session/", "$.user"));
        await cluster.Http.PutAsync("/kv/session/<b>1", """{"user":"ann & co+"}""");
        await cluster.Http.PutAsync("/kv/session/2", """{"user":["al","bob"]}""");
        await using var page = await browser.OpenAsync(cluster[0], "keys");
        var entries = page.Tab.Locator(".key-list li a");

        await page.Text("Find by index").ClickAsync();
        await Field("Index").FillAsync("missing");
        await page.Button("Find").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator(".crumb"), "There is no index named 'missing'");

        await Field("Index").FillAsync("by-user");
        await Field("From").FillAsync("a");
        await page.Button("Find").ClickAsync();
        await Assertions.Expect(entries).ToHaveTextAsync(["session/2", "session/<b>1"]);

        await Field("From").FillAsync("");
        await Field("Equals").FillAsync("ann & co+");
        await page.Button("Find").ClickAsync();
        await Assertions.Expect(entries).ToHaveTextAsync(["session/<b>1"]);
        await entries.ClickAsync();
        await page.Tab.ReloadAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator("pre"), "ann & co+");
        await Assertions.Expect(entries).ToHaveTextAsync(["session/<b>1"]);

        await page.Text("Browse by prefix").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator(".crumb"), "All keys");

        ILocator Field(string label) => page.Tab.GetByLabel(label, new PageGetByLabelOptions { Exact = true });
    }
}
