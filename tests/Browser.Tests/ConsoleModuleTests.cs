namespace AkkaKv.Browser.Tests;

/// <summary>Tests the console's pure modules by calling them directly in a browser.</summary>
[Collection(ConsoleInBrowser.Name)]
[Soak("tools")]
public sealed class ConsoleModuleTests(ConsoleInBrowser browser)
{
    /// <summary>JSON that a parser would round, drop or reformat.</summary>
    private static readonly string[] Texts =
    [
        """{"big":12345678901234567890,"small":1.50e-7}""", """{"a":1,"a":2}""", """[[],{},[{}],"",null]""", """{"":"\u00e9 \" [,] {:} \\"}""", """"é"""", "-0",
    ];

    [BrowserFact]
    public async Task Json_should_survive_indenting_and_compacting()
    {
        await using var page = await browser.OpenAsync(browser.Cluster[0], "keys");
        var (indented, restored) = (new List<string>(), new List<string>());
        foreach (var text in Texts)
        {
            var both = await page.Tab.EvaluateAsync<string[]>(
                "async text => { const { indent, compact } = await import('./console/json-text.js'); return [indent(text), compact(indent(text))]; }", text);
            indented.Add(both[0]);
            restored.Add(both[1]);
        }

        Assert.Equal(Texts, restored);
        Assert.Equal("{\n  \"a\": 1,\n  \"a\": 2\n}", indented[1]);
        Assert.Equal("[\n  [],\n  {},\n  [\n    {}\n  ],\n  \"\",\n  null\n]", indented[2]);
    }

    [BrowserFact]
    public async Task Move_progress_should_show_the_rate_the_time_left_and_errors_as_text()
    {
        await using var page = await browser.OpenAsync(browser.Cluster[0], "keys");
        Assert.Equal("|1 of 4 replicas, 1.0 KB of 4.0 KB|100 B/s, about 31 s left|n4: <b>full</b>", await page.Tab.EvaluateAsync<string>(
            """
            async () => {
              const { moveProgress } = await import('./console/plan-figures.js');
              const totals = { partitionsDone: 1, partitionsLeft: 3, bytesDone: 1024, bytesLeft: 3072, bytesPerSecond: 100, secondsLeft: 31 };
              const members = [{ name: 'n1', paused: false }, { name: 'n4', paused: false, error: '<b>full</b>' }];
              return moveProgress({ ...totals, members }).flat().map(element => element.textContent).join('|');
            }
            """));
    }

    [BrowserFact]
    public async Task Feeds_should_show_their_size_and_the_lag_of_each_consumer_as_text()
    {
        await using var page = await browser.OpenAsync(browser.Cluster[0], "keys");
        var cells = await page.Tab.EvaluateAsync<string[]>(
            """
            async () => {
              const { showFeeds } = await import('./console/feeds.js');
              const consumers = [{ name: 'search', lagSeconds: 600, listingRanges: 0 }, { name: 'cache', listingRanges: 8 }];
              const feeds = [
                { prefix: '<b>/', coveredSeconds: 86400, bytes: 2048, consumers }, { prefix: '', coveredSeconds: 60, bytes: 0, consumers: [] }];
              const [, table] = showFeeds({ feeds, node: 'n1' });
              return [...table.querySelectorAll('th, td:not(:has(div)), div')].map(cell => cell.textContent);
            }
            """);

        Assert.Equal(
            [
                "Keys", "Kept for", "Size on n1", "Consumers",
                "<b>/", "24 h", "2.0 KB", "search: 10 min behind", "cache: no checkpoint, listing",
                "All keys", "60 s", "0 B", "",
            ],
            cells);
    }

    [BrowserFact]
    public async Task Siblings_written_through_one_node_should_each_have_their_own_time()
    {
        await using var page = await browser.OpenAsync(browser.Cluster[0], "keys");
        Assert.Equal("10:00,10:05", await page.Tab.EvaluateAsync<string>(
            """
            async () => {
              const { writtenAt } = await import('./console/versions.js');
              const replicas = [{ siblings: [{ dot: '[n1,2]', writtenAt: '10:00' }, { dot: '[n1,3]', writtenAt: '10:05' }] }];
              return ['[n1,2]', '[n1,3]'].map(version => writtenAt(version, { replicas })).join();
            }
            """));
    }

    /// <summary>Two partitions of four nodes, the second of which moves from n4 to n1.</summary>
    [BrowserFact]
    public async Task Ring_should_count_unavailable_partitions_for_one_or_two_failures()
    {
        const string Count =
            """
            async down => {
              const { Ring } = await import('./console/ring.js');
              const members = [1, 2, 3, 4].map(number => ({ name: `n${number}`, state: 'member', dataCenter: '', rack: 'r1', weight: 1 }));
              const ring = new Ring({
                ringEpoch: 1, members, owners: [[0, 1, 2], [1, 2, 3]], next: { 1: [1, 2, 0] }, moved: [], writeQuorums: [1, 1, 2, 2], readQuorums: [1, 1, 2, 2],
              });
              const unavailable = ring.failures(new Set([down]));
              return [[0, 0], [0, 1], [1, 2], [0, 3], [2, 3]].map(([one, other]) => unavailable(one, other)).join(' ');
            }
            """;
        await using var page = await browser.OpenAsync(browser.Cluster[0], "keys");
        // n2 and n3 share both partitions, but n1 and n4 are never in the same owner list.
        Assert.Equal("0 2 2 0 1", await page.Tab.EvaluateAsync<string>(Count, -1));
        // Without n4, the moving partition has two of its old owners left and needs both.
        Assert.Equal("0 2 2 0 1", await page.Tab.EvaluateAsync<string>(Count, 3));
    }
}
