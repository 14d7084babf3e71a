using System.Collections.Concurrent;
using System.Text;
using AkkaKv.Node;
using AkkaKv.Node.Tests;
using AkkaKv.Protocol;
using Microsoft.Playwright;

namespace AkkaKv.Browser.Tests;

/// <summary>The console of a node with access control.</summary>
[Collection(ConsoleInBrowser.Name)]
[Soak("tools")]
public sealed class ConsoleAccessTests(ConsoleInBrowser browser)
{
    private const string Password = "pässword: 密码";
    private const string Token = "a-token-of-a-test";
    private const string Markup = "<img src=x onerror=alert(1)>";

    [BrowserFact]
    public async Task Administrator_should_sign_in_without_leaving_credentials_that_the_browser_sends_by_itself()
    {
        await using var cluster = await StartAsync(AccessMode.Enforced);
        var responses = new ConcurrentQueue<IResponse>();
        await using var page = await browser.OpenAsync(cluster[0], "users", prepare: tab => Record(tab, responses));
        await SignInAsync(page, "root", "a wrong password");
        await ConsolePage.SeesAsync(page.Tab.GetByRole(AriaRole.Alert), "Invalid user name or password.");
        await SignInAsync(page, "root", Password);

        await ConsolePage.SeesAsync(page.Heading, "Access control is enforced");
        await ConsolePage.SeesAsync(page.Tab.GetByRole(AriaRole.Table), "root (you)All keysCluster administrator");
        await ConsolePage.SeesAsync(page.Tab.GetByRole(AriaRole.Table), $"{Markup}Read");
        await ChangeAsync(cluster, policy => policy.WithUser("newcomer", Passwords.Hash(Password, iterations: 1)));
        await ConsolePage.SeesAsync(page.Tab.GetByRole(AriaRole.Table), "newcomerNo grants");

        Assert.Equal("Bearer", await responses.Single(response => response.Status == 401).HeaderValueAsync("WWW-Authenticate"));
        Assert.Empty(await page.Tab.Context.CookiesAsync());
        Assert.Equal(
            401, await page.Tab.EvaluateAsync<int>("async () => (await fetch('kv/other', { headers: { 'X-Requested-With': 'x' } })).status"));

        await page.Tab.ReloadAsync();
        await page.Button("Sign out").ClickAsync();
        await ConsolePage.SeesAsync(page.Heading, "Sign in");
        Assert.Equal(0, await page.Tab.EvaluateAsync<int>("sessionStorage.length + localStorage.length"));

        await page.Text("Use a token instead").ClickAsync();
        await page.Tab.GetByLabel("Token").FillAsync(Token);
        await page.Tab.Keyboard.PressAsync("Enter");
        await ConsolePage.SeesAsync(page.Heading, "Access control is enforced");
        await page.Tab.EvaluateAsync("location.hash = '#/keys?key=other'");
        await ConsolePage.SeesAsync(page.Tab.Locator("pre"), "value");
    }

    [BrowserFact]
    public async Task User_should_be_offered_only_the_granted_prefixes_and_never_be_denied()
    {
        await using var cluster = await StartAsync(AccessMode.Enforced);
        var responses = new ConcurrentQueue<IResponse>();
        await using var page = await browser.OpenAsync(cluster[0], "cluster", prepare: tab => Record(tab, responses));
        await SignInAsync(page, "shop", Password);
        var entries = page.Tab.Locator(".key-list li a");
        await Assertions.Expect(entries).ToHaveTextAsync([$"{Markup}read-only", "cart/read and write", "price/read-only"]);
        await Assertions.Expect(page.Tab.Locator("nav a")).ToHaveTextAsync(["Keys", "Users"]);

        await page.Text("cart/").ClickAsync();
        await page.Text("cart/1").ClickAsync();
        await page.Button("Edit").ClickAsync();
        await page.Button("Save").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator("#said"), "Saved as version");

        await page.Tab.EvaluateAsync("location.hash = '#/keys?prefix=other&key=other'");
        await ConsolePage.SeesAsync(page.Tab.GetByRole(AriaRole.Alert), "You do not have read access to this key.");
        await ConsolePage.SeesAsync(page.Tab.Locator(".key-list"), "You do not have access to keys with this prefix.");

        await page.Tab.EvaluateAsync("location.hash = '#/keys?prefix=price/&key=price/1'");
        await ConsolePage.SeesAsync(page.Tab.Locator(".guarded"), "You do not have write access to this key.");
        await Assertions.Expect(page.Button("Delete")).ToBeDisabledAsync();
        await ChangeAsync(cluster, policy => policy.WithGrant("shop", [.. "price/"u8], AccessRight.Write));
        await Assertions.Expect(page.Button("Delete")).ToBeEnabledAsync();
        Assert.Empty(responses.Where(response => response.Status is 401 or 403).Select(response => response.Url));

        await ChangeAsync(cluster, policy => policy.WithoutUser("shop"));
        await ConsolePage.SeesAsync(page.Tab.Locator("main"), "The node no longer accepts your credentials.");
        Assert.Equal(0, await page.Tab.EvaluateAsync<int>("sessionStorage.length"));
    }

    [BrowserFact]
    public async Task Permissive_mode_should_offer_a_sign_in_and_a_prefix_administrator_should_only_view_the_cluster()
    {
        await using var cluster = await StartAsync(AccessMode.Permissive);
        await using var page = await browser.OpenAsync(cluster[0], "keys?key=other", width: 390);
        await ConsolePage.SeesAsync(page.Tab.Locator("pre"), "value");
        await page.Tab.GetByRole(AriaRole.Link, new PageGetByRoleOptions { Name = "Sign in", Exact = true }).ClickAsync();
        await SignInAsync(page, "lead", Password);
        await ConsolePage.SeesAsync(page.Heading, "Cannot tolerate another node failure");

        await page.Tab.EvaluateAsync("location.hash = '#/changes'");
        await Assertions.Expect(page.Button("Stage")).ToBeDisabledAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator("main"), "Only cluster administrators can make changes.");
        await page.Tab.EvaluateAsync("location.hash = '#/keys?key=cart/1'");
        await Assertions.Expect(page.Button("Delete")).ToBeEnabledAsync();
        await page.Tab.EvaluateAsync("location.hash = '#/users'");
        await ConsolePage.SeesAsync(page.Tab.GetByRole(AriaRole.Table), "shop");
        Assert.True(await page.Tab.EvaluateAsync<bool>("document.documentElement.scrollWidth <= innerWidth"), "The page is too wide.");
    }

    internal static async Task<TestCluster> StartAsync(AccessMode mode)
    {
        var cluster = new TestCluster(1, $"{OneNode.Hocon}akkakv.http.admin-token = {Token}");
        await cluster[0].StartAndServeAsync();
        foreach (var key in new[] { "cart/1", "price/1", "other" }) await cluster.Http.PutAsync($"/kv/{key}", "value");
        var hash = Passwords.Hash(Password, iterations: 1);
        await ChangeAsync(cluster, policy => policy
            .WithUser("root", hash).WithGrant("root", [], AccessRight.Admin)
            .WithUser("lead", hash).WithGrant("lead", [.. "cart/"u8], AccessRight.Admin)
            .WithUser("shop", hash).WithGrant("shop", [.. "cart/"u8], AccessRight.Write)
            .WithGrant("shop", [.. "price/"u8], AccessRight.Read)
            .WithGrant("shop", [.. Encoding.UTF8.GetBytes(Markup)], AccessRight.Read)
            .WithGrant("shop", [0xFF, 0x00], AccessRight.Read)
            .WithMode(mode));
        return cluster;
    }

    private static async Task ChangeAsync(TestCluster cluster, Func<AccessPolicy, AccessPolicy> edit) =>
        await cluster[0].Running.Parts.RingChanges.ChangeAccessAsync(edit);

    private static Task Record(IPage tab, ConcurrentQueue<IResponse> responses)
    {
        tab.Response += (_, response) => responses.Enqueue(response);
        return Task.CompletedTask;
    }

    private static async Task SignInAsync(ConsolePage page, string user, string password)
    {
        await page.Tab.GetByLabel("User name").FillAsync(user);
        await page.Tab.GetByLabel("Password").FillAsync(password);
        await page.Button("Sign in").ClickAsync();
    }
}
