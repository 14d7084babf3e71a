using AkkaKv.Node.Tests;
using Microsoft.Playwright;

namespace AkkaKv.Browser.Tests;

/// <summary>A three-node cluster and a Chromium instance, shared by all browser tests. The tests run sequentially.</summary>
public sealed class ConsoleInBrowser : IAsyncLifetime
{
    public const string Name = "a console in a browser";

    private IPlaywright? _playwright;
    private IBrowser? _browser;
    private TestCluster? _cluster;

    internal TestCluster Cluster => _cluster!;

    public async Task InitializeAsync()
    {
        if (BrowserFactAttribute.Chromium is not { } chromium) return;
        Assertions.SetDefaultExpectTimeout((float)Eventually.Limit.TotalMilliseconds);
        var cluster = TestCluster.StartAsync();
        _playwright = await Playwright.CreateAsync();
        _browser = await _playwright.Chromium.LaunchAsync(new BrowserTypeLaunchOptions { ExecutablePath = chromium, Args = ["--no-sandbox"] });
        _cluster = await cluster;
    }

    public async Task DisposeAsync()
    {
        if (_browser is not null) await _browser.DisposeAsync();
        _playwright?.Dispose();
        if (_cluster is not null) await _cluster.DisposeAsync();
    }

    /// <summary>Opens a console page in a new tab.</summary>
    /// <param name="node">The node that serves it.</param>
    /// <param name="place">The part of the URL after <c>#/</c>.</param>
    /// <param name="width">The window width; use 390 for a phone.</param>
    /// <param name="prepare">Sets up the tab before it loads the page.</param>
    internal async Task<ConsolePage> OpenAsync(TestNode node, string place, int width = 1280, Func<IPage, Task>? prepare = null)
    {
        var page = await _browser!.NewPageAsync(new BrowserNewPageOptions { ViewportSize = new ViewportSize { Width = width, Height = 860 } });
        page.SetDefaultTimeout((float)Eventually.Limit.TotalMilliseconds);
        var shown = new ConsolePage(page);
        if (prepare is not null) await prepare(page);
        await page.GotoAsync($"{node.Running.HttpAddress}console#/{place}");
        return shown;
    }
}

[CollectionDefinition(ConsoleInBrowser.Name)]
public sealed class ConsoleInBrowserTests : ICollectionFixture<ConsoleInBrowser>;

/// <summary>A console tab that collects script errors. Disposing it fails the test if there were any.</summary>
internal sealed class ConsolePage : IAsyncDisposable
{
    private readonly List<string> _complaints = [];

    public ConsolePage(IPage tab)
    {
        Tab = tab;
        tab.PageError += (_, exception) => _complaints.Add(exception);
        // The browser also logs 401 responses and unreachable nodes, which some tests cause on purpose.
        tab.Console += (_, message) =>
        {
            if (message.Type == "error" && !message.Text.StartsWith("Failed to load resource", StringComparison.Ordinal)) _complaints.Add(message.Text);
        };
        tab.Dialog += (_, dialog) =>
        {
            _complaints.Add($"A script of a user has run: {dialog.Message}");
            _ = dialog.DismissAsync();
        };
    }

    public IPage Tab { get; }

    public ILocator Heading => Tab.GetByRole(AriaRole.Heading, new PageGetByRoleOptions { Level = 1 });

    public ILocator Text(string text) => Tab.GetByText(text);

    public ILocator Button(string name) => Tab.GetByRole(AriaRole.Button, new PageGetByRoleOptions { Name = name, Exact = true });

    public static Task SeesAsync(ILocator what, string text) => Assertions.Expect(what).ToContainTextAsync(text);

    public async ValueTask DisposeAsync()
    {
        await Tab.CloseAsync();
        Assert.Empty(_complaints);
    }
}
