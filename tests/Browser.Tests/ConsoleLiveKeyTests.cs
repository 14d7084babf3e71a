using System.Net;
using AkkaKv.Node.Tests;
using Microsoft.Playwright;

namespace AkkaKv.Browser.Tests;

[Collection(ConsoleInBrowser.Name)]
[Soak("tools")]
public sealed class ConsoleLiveKeyTests(ConsoleInBrowser browser)
{
    private const string Changed = "This key has changed since you started editing";

    private TestCluster Cluster => browser.Cluster;

    private KvHttp Http => Cluster.Http;

    [BrowserFact]
    public async Task Open_key_should_follow_its_creation_change_and_expiry_and_stop_when_it_is_closed()
    {
        await using var page = await browser.OpenAsync(Cluster[1], "keys?key=live/a");
        await ConsolePage.SeesAsync(Detail(page), "This key does not exist");

        await Http.PutAsync("/kv/live/a", "first");
        await ConsolePage.SeesAsync(page.Tab.Locator("pre"), "first");
        await page.Button("Delete").FocusAsync();
        await Http.PutAsync("/kv/live/a", "second");
        await ConsolePage.SeesAsync(page.Tab.Locator("pre"), "second");
        await Assertions.Expect(page.Button("Delete")).ToBeFocusedAsync();
        await Http.PutAsync("/kv/live/a?ttl=1.5", "third");
        await ConsolePage.SeesAsync(Detail(page), "This key does not exist");

        var closed = new TaskCompletionSource();
        page.Tab.RequestFailed += (_, request) => _ = IsWatch(request.Url) && closed.TrySetResult();
        await page.Tab.EvaluateAsync("location.hash = '#/nodes'");
        await closed.Task.WaitAsync(Eventually.Limit);
    }

    [BrowserFact]
    public async Task Interrupted_watch_should_be_reported_and_catch_up()
    {
        await Http.PutAsync("/kv/live/b", "before");
        await using var page = await browser.OpenAsync(
            Cluster[0], "keys?key=live/b", prepare: tab => tab.RouteAsync(IsWatch, route => route.AbortAsync()));
        await ConsolePage.SeesAsync(page.Tab.Locator("pre"), "before");
        await Assertions.Expect(page.Text("Live updates are paused")).ToBeVisibleAsync();

        await Http.PutAsync("/kv/live/b", "after");
        await page.Tab.UnrouteAllAsync();

        await ConsolePage.SeesAsync(page.Tab.Locator("pre"), "after");
        await Assertions.Expect(page.Text("Live updates are paused")).ToBeHiddenAsync();
    }

    [BrowserFact]
    public async Task Edit_and_merge_should_survive_a_concurrent_write_and_not_overwrite_it()
    {
        var context = (await Http.PutAsync("/kv/live/c", "original")).Context;
        await using var page = await browser.OpenAsync(Cluster[0], "keys?key=live/c");
        await page.Button("Edit").ClickAsync();
        var editor = page.Tab.GetByLabel("Value", new PageGetByLabelOptions { Exact = true });
        await editor.FillAsync("mine");

        await Http.PutAsync("/kv/live/c", "theirs");
        await Assertions.Expect(page.Text(Changed)).ToBeVisibleAsync();
        await Assertions.Expect(editor).ToHaveValueAsync("mine");
        await Assertions.Expect(editor).ToBeFocusedAsync();
        await page.Button("Save").ClickAsync();
        await ConsolePage.SeesAsync(Detail(page), "2 concurrent versions");
        Assert.Equal(["mine", "theirs"], await SiblingsAsync());

        var choices = page.Tab.GetByRole(AriaRole.Radio);
        await choices.First.CheckAsync();
        await choices.Last.CheckAsync();
        await Http.PutAsync("/kv/live/c", "late", ("X-AkkaKv-Context", context));
        await Assertions.Expect(page.Text(Changed)).ToBeVisibleAsync();
        await page.Button("Save merged value").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator("#said"), "Siblings merged");
        var siblings = await SiblingsAsync();
        Assert.Equal((2, true), (siblings.Count, siblings.Contains("late")));

        async Task<List<string?>> SiblingsAsync() =>
            [.. (await Http.GetAsync("/kv/live/c")).Json.GetProperty("siblings").EnumerateArray().Select(each => each.GetProperty("value").GetString()).Order()];
    }

    [BrowserFact]
    public async Task Delete_should_keep_a_value_that_arrived_during_the_confirmation()
    {
        await Http.PutAsync("/kv/live/d", "old");
        await using var page = await browser.OpenAsync(Cluster[0], "keys?key=live/d");
        await page.Button("Delete").ClickAsync();

        await Http.PutAsync("/kv/live/d", "new");
        await ConsolePage.SeesAsync(page.Tab.Locator("pre"), "new");
        await page.Tab.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new LocatorGetByRoleOptions { Name = "Delete" }).ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator("#said"), "Deleted live/d");

        Assert.Contains("\"new\"", (await Http.GetAsync("/kv/live/d")).Text, StringComparison.Ordinal);
    }

    [BrowserFact]
    public async Task TTL_should_be_set_and_removed_without_changing_a_binary_value()
    {
        await Http.PostAsync("/kv:put", """{"writes":[{"key":"live/e","value64":"AP8=","contentType":"image/png"}]}""");
        await using var page = await browser.OpenAsync(Cluster[0], "keys?key=live/e");

        await SetTtlAsync(page, "3600");
        await ConsolePage.SeesAsync(page.Tab.Locator("dl.facts"), "Expires");
        Assert.InRange((await Http.GetAsync("/kv/live/e")).Json.GetProperty("ttl").GetDouble(), 3000, 3600);
        await page.Button("Edit TTL").ClickAsync();
        await page.Button("Never expire").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator("#said"), "no longer expires");

        var stored = (await Http.GetAsync("/kv/live/e")).Json;
        Assert.Equal(("AP8=", false), (stored.GetProperty("value64").GetString(), stored.TryGetProperty("ttl", out _)));
        Assert.Equal("image/png", (await Http.GetAsync("/kv/live/e", ("Accept", "application/octet-stream"))).Header("Content-Type"));
    }

    [BrowserFact]
    public async Task TTL_should_not_overwrite_a_concurrent_change()
    {
        await Http.PutAsync("/kv/live/f", "old");
        await using var page = await browser.OpenAsync(Cluster[0], "keys?key=live/f");
        await page.Tab.RouteAsync(url => url.Contains("&ttl=", StringComparison.Ordinal), async route =>
        {
            await Http.PutAsync("/kv/live/f", "new");
            await route.ContinueAsync();
        });

        await SetTtlAsync(page, "3600");

        await ConsolePage.SeesAsync(Detail(page), "The TTL was not changed");
        await ConsolePage.SeesAsync(page.Tab.Locator("pre"), "new");
        var stored = await Http.GetAsync("/kv/live/f");
        Assert.Equal((HttpStatusCode.OK, "new", false), (stored.Status, stored.Json.GetProperty("value").GetString(), stored.Json.TryGetProperty("ttl", out _)));
    }

    private static bool IsWatch(string url) => url.Contains("kv:watch", StringComparison.Ordinal);

    private static ILocator Detail(ConsolePage page) => page.Tab.Locator(".key-detail");

    private static async Task SetTtlAsync(ConsolePage page, string seconds)
    {
        await page.Button("Edit TTL").ClickAsync();
        await page.Tab.GetByLabel("TTL in seconds").FillAsync(seconds);
        await page.Button("Set TTL").ClickAsync();
    }
}
