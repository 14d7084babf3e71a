using AkkaKv.Node.Tests;
using Microsoft.Playwright;

namespace AkkaKv.Browser.Tests;

[Collection(ConsoleInBrowser.Name)]
[Soak("tools")]
public sealed class ConsoleMergeableTests(ConsoleInBrowser browser)
{
    private KvHttp Http => browser.Cluster.Http;

    [BrowserFact]
    public async Task Counter_should_stay_exact_and_accept_a_ttl()
    {
        await using var page = await OpenAsync("mergeable/counter", """{"counter":{"add":9007199254740993}}""");
        await ConsolePage.SeesAsync(page.Tab.Locator("pre").First, "9007199254740993");
        Assert.Equal(0, await page.Button("Edit").CountAsync());

        await Input(page, "Amount").FillAsync("1.5");
        await page.Button("Add").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator(".key-detail"), "must be an integer");
        await Input(page, "Amount").FillAsync("-9007199254740995");
        await page.Button("Add").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator("pre").First, "-2");

        await page.Button("Edit TTL").ClickAsync();
        await Input(page, "TTL in seconds").FillAsync("3600");
        await page.Button("Set TTL").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator("dl.facts"), "Expires");
        Assert.Equal("-2", await ValueAsync("mergeable/counter"));
    }

    [BrowserFact]
    public async Task Set_should_show_members_as_text_and_keep_typing_during_a_live_update()
    {
        await using var page = await OpenAsync("mergeable/set", """{"set":{"add":["<b>bold</b>"]}}""");
        await Input(page, "Member").FillAsync("typed \"here\"");

        await Http.PostAsync("/kv:update?key=mergeable/set&w=all", """{"set":{"add":["other"]}}""");
        await Assertions.Expect(page.Tab.Locator("td.element")).ToHaveTextAsync(["<b>bold</b>", "other"]);
        await Assertions.Expect(Input(page, "Member")).ToBeFocusedAsync();
        await page.Button("Add member").ClickAsync();
        await Assertions.Expect(Input(page, "Member")).ToBeEmptyAsync();
        await page.Button("Remove <b>bold</b>").ClickAsync();

        await Assertions.Expect(page.Tab.Locator("td.element")).ToHaveCountAsync(2);
        Assert.Equal("""["other","typed \"here\""]""", await ValueAsync("mergeable/set"));
    }

    [BrowserFact]
    public async Task Map_should_put_and_remove_single_fields()
    {
        await using var page = await OpenAsync("mergeable/map", """{"map":{"put":{"apple":3,"pear":1}}}""");
        await Input(page, "Field").FillAsync("id");
        await Input(page, "JSON value").FillAsync("red");
        await page.Button("Put field").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator(".key-detail"), "must be JSON");

        await Input(page, "JSON value").FillAsync("9007199254740993");
        await page.Button("Put field").ClickAsync();
        await Assertions.Expect(Input(page, "Field")).ToBeEmptyAsync();
        await page.Button("Remove pear").ClickAsync();

        await Assertions.Expect(page.Tab.Locator("td.element")).ToHaveTextAsync(["apple", "3", "id", "9007199254740993"]);
        Assert.Equal("""{"apple":3,"id":9007199254740993}""", await ValueAsync("mergeable/map"));
    }

    private static ILocator Input(ConsolePage page, string label) => page.Tab.GetByLabel(label, new PageGetByLabelOptions { Exact = true });

    private async Task<ConsolePage> OpenAsync(string key, string update)
    {
        await Http.PostAsync($"/kv:update?key={key}&w=all", update);
        return await browser.OpenAsync(browser.Cluster[0], $"keys?key={key}");
    }

    private async Task<string?> ValueAsync(string key) => (await Http.GetAsync($"/kv/{key}?r=all")).Json.GetProperty("value").GetString();
}
