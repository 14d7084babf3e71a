using System.Net;
using AkkaKv.Node.Tests;
using Microsoft.Playwright;

namespace AkkaKv.Browser.Tests;

/// <summary>End-to-end tests of the web console (src/Console).</summary>
[Collection(ConsoleInBrowser.Name)]
[Soak("tools")]
public sealed class ConsoleTests(ConsoleInBrowser browser)
{
    private const string Phone = "document.documentElement.scrollWidth <= innerWidth";

    private TestCluster Cluster => browser.Cluster;

    private KvHttp Http => Cluster.Http;

    [BrowserFact]
    public async Task Cluster_page_should_update_when_a_node_stops_and_restarts()
    {
        await using var page = await browser.OpenAsync(Cluster[0], "cluster");
        await ConsolePage.SeesAsync(page.Heading, "All keys are available");

        await Cluster[2].StopAsync();
        await ConsolePage.SeesAsync(page.Heading, "Cannot tolerate another node failure");
        await ConsolePage.SeesAsync(page.Tab.GetByLabel("Findings"), "n3 has been down since");
        await ConsolePage.SeesAsync(page.Tab.GetByLabel("Findings"), "Restart it with its existing data directory.");

        await Cluster[2].StartAsync();
        await ConsolePage.SeesAsync(page.Heading, "All keys are available");
        await ConsolePage.SeesAsync(page.Tab.Locator(".events"), "n3 is up");
        await Cluster.ConnectedAsync();
    }

    [BrowserFact]
    public async Task Page_should_report_an_unresponsive_node_and_link_to_others()
    {
        await using var page = await browser.OpenAsync(Cluster[1], "cluster");
        await ConsolePage.SeesAsync(page.Tab.GetByRole(AriaRole.Table).First, "n3");
        await Cluster[1].StopAsync();
        await ConsolePage.SeesAsync(page.Tab.GetByRole(AriaRole.Alert), "n2 has not responded since");
        await page.Tab.GetByRole(AriaRole.Link, new PageGetByRoleOptions { Name = "n3", Exact = true }).ClickAsync();
        await page.Tab.WaitForURLAsync($"{Cluster[2].Running.HttpAddress}console");
        await ConsolePage.SeesAsync(page.Tab.Locator("#who"), "Connected to n3");
        await Cluster[1].StartAsync();
        await Cluster.ConnectedAsync();
    }

    [BrowserFact]
    public async Task Ring_should_support_the_keyboard_and_announce_owners()
    {
        await using var page = await browser.OpenAsync(Cluster[0], "cluster");
        var ring = page.Tab.GetByRole(AriaRole.Slider);
        await ring.FocusAsync();
        await page.Tab.Keyboard.PressAsync("End");
        await Assertions.Expect(ring).ToHaveAttributeAsync("aria-valuetext", new System.Text.RegularExpressions.Regex("^Partition 63, owned by n[123], n[123] and n[123]$"));
        await page.Tab.GetByLabel("Simulate failure").SelectOptionAsync("n2");
        await ConsolePage.SeesAsync(page.Tab.Locator(".legend"), "under-replicated");
        await page.Tab.Keyboard.PressAsync("Escape");
    }

    [BrowserFact]
    public async Task Key_and_value_that_look_like_scripts_should_be_shown_as_they_are()
    {
        const string Key = "<img src=x onerror=alert(1)>";
        const string Value = "<script>alert(2)</script>";
        await Http.PutAsync(KvHttp.InQuery(System.Text.Encoding.UTF8.GetBytes(Key)), Value, ("Content-Type", "text/html"));
        await using var page = await browser.OpenAsync(Cluster[0], "keys?prefix=%3C");
        await page.Text(Key).ClickAsync();
        await ConsolePage.SeesAsync(page.Heading, Key);
        await ConsolePage.SeesAsync(page.Tab.Locator("pre"), Value);
        await ConsolePage.SeesAsync(page.Text("All replicas are in sync"), "All");
    }

    [BrowserFact]
    public async Task Value_should_be_edited_without_loss_and_deleted()
    {
        await Http.PutAsync("/kv/order", """{"id":12345678901234567890,"state":"new"}""", ("Content-Type", "application/json"));
        await using var page = await browser.OpenAsync(Cluster[0], "keys?key=order");
        await page.Button("Edit").ClickAsync();
        var value = page.Tab.GetByLabel("Value", new PageGetByLabelOptions { Exact = true });
        await value.FillAsync((await value.InputValueAsync()).Replace("new", "paid", StringComparison.Ordinal));
        await page.Button("Save").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator("#said"), "Saved as version");
        var saved = await Http.GetAsync("/kv/order", ("Accept", "application/octet-stream"));
        Assert.Equal(("""{"id":12345678901234567890,"state":"paid"}""", "application/json"), (saved.Text, saved.Header("Content-Type")));

        await page.Button("Delete").ClickAsync();
        await page.Tab.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new LocatorGetByRoleOptions { Name = "Delete" }).ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator("#said"), "Deleted order");
        Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync("/kv/order")).Status);
    }

    [BrowserFact]
    public async Task Siblings_should_be_merged_field_by_field()
    {
        var context = (await Http.PutAsync("/kv/cart", "{}")).Context;
        await Http.PutAsync("/kv/cart", """{"items":[1,2],"coupon":null}""", ("X-AkkaKv-Context", context));
        await Http.PutAsync("/kv/cart", """{"items":[2,3],"coupon":"WINTER"}""", ("X-AkkaKv-Context", context));
        await using var page = await browser.OpenAsync(Cluster[0], "keys?key=cart");
        await ConsolePage.SeesAsync(page.Tab.Locator(".notice"), "2 concurrent versions");
        await page.Tab.GetByLabel("coupon from A").CheckAsync();
        await page.Tab.GetByLabel("coupon from B").CheckAsync();
        await page.Button("Save merged value").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator("#said"), "Siblings merged");
        var merged = await Http.GetAsync("/kv/cart");
        Assert.Equal(HttpStatusCode.OK, merged.Status);
        var value = System.Text.Json.JsonElement.Parse(merged.Json.GetProperty("value").GetString()!);
        Assert.Equal([1, 2, 3], value.GetProperty("items").EnumerateArray().Select(item => item.GetInt32()).Order());
        Assert.NotEqual(default, value.GetProperty("coupon").ValueKind);
    }

    [BrowserFact]
    public async Task Siblings_written_through_one_node_should_be_shown_as_concurrent_and_merge_without_loss()
    {
        await WriteSiblingsAsync("fruit", ["""["apple","pear"]""", """["apple","plum"]"""]);
        await using var page = await browser.OpenAsync(Cluster[0], "keys?key=fruit");
        await ConsolePage.SeesAsync(page.Tab.Locator(".notice"), "A lacks B's write, and B lacks A's write.");
        await Assertions.Expect(page.Tab.GetByLabel("value from Both")).ToBeCheckedAsync();

        await page.Tab.GetByLabel("value from B", new PageGetByLabelOptions { Exact = true }).CheckAsync();
        await ConsolePage.SeesAsync(page.Text("This selection discards"), "from A.");
        await page.Tab.GetByLabel("value from Both").CheckAsync();
        Assert.Equal(0, await page.Text("This selection discards").CountAsync());

        await page.Button("Save merged value").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator("#said"), "Siblings merged");
        Assert.Equal("""["apple","pear","plum"]""", (await Http.GetAsync("/kv/fruit")).Json.GetProperty("value").GetString());
    }

    [BrowserFact]
    public async Task Many_siblings_should_be_readable_rows()
    {
        await WriteSiblingsAsync("crowd", Enumerable.Range(0, 100).Select(number => $"[not JSON {number}"));
        foreach (var width in (int[])[1280, 390])
        {
            await using var page = await browser.OpenAsync(Cluster[0], "keys?key=crowd", width);
            var values = page.Tab.Locator(".choice code");
            await Assertions.Expect(values).ToHaveCountAsync(100);
            Assert.True(await values.EvaluateAllAsync<bool>("all => all.every(value => value.offsetHeight < 30)"), "A value wraps.");
            Assert.True(await page.Tab.EvaluateAsync<bool>(Phone), "The page is wider than the window.");
        }
    }

    [BrowserFact]
    public async Task Large_folder_should_show_a_lower_bound_and_not_hide_the_folders_after_it()
    {
        foreach (var batch in Enumerable.Range(0, 3100).Select(number => $"user/{number}").Concat(["users/1", "users/2"]).Chunk(100))
        {
            var writes = batch.Select(key => new { key, value = "x" });
            await Http.PostAsync("/kv:put?w=all", System.Text.Json.JsonSerializer.Serialize(new { writes }));
        }

        await using var page = await browser.OpenAsync(Cluster[0], "keys?prefix=user");
        var folders = page.Tab.Locator(".key-list li a");
        await Assertions.Expect(folders).ToHaveCountAsync(2);
        await ConsolePage.SeesAsync(folders.First, "+");
        await Assertions.Expect(folders.Last).ToHaveTextAsync("users/2");

        await folders.First.ClickAsync();
        await page.Button("Load more keys").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator(".key-list .crumb"), "3,100 keys");
        await Assertions.Expect(page.Button("Load more keys")).ToBeHiddenAsync();
    }

    [BrowserFact]
    public async Task Strong_rule_should_appear_as_an_event_in_the_rule_list_and_on_its_keys()
    {
        await using var cluster = new TestCluster(1, OneNode.Hocon);
        await cluster[0].StartAndServeAsync();
        await cluster.Http.PostAsync("/cluster/plan:rule?prefix=seat/&policy=strong", "");
        var commit = await cluster.Http.PostAsync("/cluster/commit", "");
        Assert.Equal("""["seat/"]""", commit.Json.GetProperty("pendingRules").GetRawText());

        await using var page = await browser.OpenAsync(cluster[0], "cluster");
        await ConsolePage.SeesAsync(page.Tab.Locator(".events"), "Rule in effect for keys that begin with 'seat/': strong");
        await ConsolePage.SeesAsync(page.Tab.GetByLabel("Consistency rules"), "seat/Strong");
        Assert.Equal(0, (await cluster.Http.GetAsync("/cluster/rules")).Json.GetProperty("pendingRules").GetArrayLength());

        await cluster.Http.PutAsync("/kv/seat/1", "taken");
        await page.Tab.EvaluateAsync("location.hash = '#/keys?key=seat/1'");
        await ConsolePage.SeesAsync(page.Tab.Locator(".facts"), "Strong (linearizable)");
    }

    [BrowserFact]
    public async Task Change_should_be_previewed_before_it_is_committed()
    {
        var isPlanShown = new TaskCompletionSource();
        await using var page = await browser.OpenAsync(Cluster[0], "changes?node=n2", prepare: tab => tab.RouteAsync("**/cluster/plan?*", async route =>
        {
            await isPlanShown.Task;
            await route.ContinueAsync();
        }));
        // Nothing can be staged until the plan has loaded.
        await ConsolePage.SeesAsync(page.Tab.Locator("h2"), "Changes");
        Assert.Equal(0, await page.Button("Stage").CountAsync());
        isPlanShown.SetResult();
        await page.Tab.GetByLabel("Weight", new PageGetByLabelOptions { Exact = true }).FillAsync("3");
        await page.Button("Stage").ClickAsync();
        await ConsolePage.SeesAsync(page.Heading, "n2 gets the weight 3");
        await ConsolePage.SeesAsync(page.Text("Any one node"), "Any one node");

        // An invalid change is rejected with a reason and leaves the plan unchanged.
        await page.Tab.GetByLabel("Change", new PageGetByLabelOptions { Exact = true }).SelectOptionAsync("leave");
        await page.Button("Stage").ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.GetByRole(AriaRole.Alert), "3 replicas");
        await ConsolePage.SeesAsync(page.Heading, "n2 gets the weight 3");

        await page.Button("Commit").ClickAsync();
        await page.Tab.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new LocatorGetByRoleOptions { Name = "Commit" }).ClickAsync();
        await ConsolePage.SeesAsync(page.Tab.Locator("#said"), "Change committed");
        var members = (await Http.GetAsync("/cluster/ring")).Json.GetProperty("members").EnumerateArray();
        Assert.Equal(3, members.Single(member => member.GetProperty("name").GetString() == "n2").GetProperty("weight").GetInt32());
    }

    [BrowserFact]
    public async Task Cluster_of_200_nodes_and_65536_partitions_should_fit_on_a_phone()
    {
        await using var page = await browser.OpenAsync(Cluster[0], "cluster", width: 390, prepare: ScriptedCluster.AnswerAsync);
        await ConsolePage.SeesAsync(page.Heading, "Cannot tolerate another node failure");
        await ConsolePage.SeesAsync(page.Tab.GetByRole(AriaRole.Table).First, ScriptedCluster.Away);
        Assert.Equal(0, await page.Button("kv-b2").CountAsync());
        await page.Button("rack-b").ClickAsync();
        await page.Button("kv-b2").ClickAsync();
        await ConsolePage.SeesAsync(page.Text("as first replica"), "of 65,536 partitions");
        Assert.True(await page.Tab.EvaluateAsync<bool>(Phone), "The page is wider than the phone.");
    }

    [BrowserFact]
    public async Task Nodes_page_should_show_the_version_uptime_cpu_and_memory_of_every_member()
    {
        await using var page = await browser.OpenAsync(Cluster[0], "nodes");
        var version = typeof(Node.AkkaKvNode).Assembly.GetName().Version!.ToString(3);
        await ConsolePage.SeesAsync(page.Tab.Locator(".verdict"), $"3 nodes upRunning version {version}.");
        var row = new System.Text.RegularExpressions.Regex($@"^n\d{version}.*\d (s|min)\d+\.\d\d of \d+[\d.]+ [MG]B of [\d.]+ [MG]B$");
        await Assertions.Expect(page.Tab.Locator("tbody tr")).ToHaveTextAsync([row, row, row]);
    }

    [BrowserFact]
    public async Task Data_centers_should_be_shown_with_the_effect_of_their_loss()
    {
        await using var page = await browser.OpenAsync(Cluster[0], "cluster", prepare: tab => tab.RouteAsync("**/cluster/status*", async route =>
        {
            var status = System.Text.Json.Nodes.JsonNode.Parse(await (await route.FetchAsync()).TextAsync())!;
            foreach (var member in status["members"]!.AsArray()) member!["dataCenter"] = (string?)member["name"] == "n1" ? "west" : "east";
            status["dataCenterLosses"] = System.Text.Json.Nodes.JsonNode.Parse("""[{"name":"east","stopsStrongKeys":true},{"name":"<b>west"}]""");
            await route.FulfillAsync(new RouteFulfillOptions { ContentType = "application/json", Body = status.ToJsonString() });
        }));
        await ConsolePage.SeesAsync(page.Tab.GetByLabel("Data centers"), "Losing east stops strong keys.Losing only <b>west leaves all keys");
        // Each of the three nodes has a replica of every key.
        await Assertions.Expect(page.Text("100.0 %")).ToHaveCountAsync(3);

        await page.Tab.GetByRole(AriaRole.Link, new PageGetByRoleOptions { Name = "Nodes", Exact = true }).ClickAsync();
        await Assertions.Expect(page.Tab.Locator(".nodes tbody tr")).ToContainTextAsync(["n2east", "n3east", "n1west"]);
        await page.Tab.UnrouteAllAsync(new PageUnrouteAllOptions { Behavior = UnrouteBehavior.IgnoreErrors });
    }

    [BrowserFact]
    public async Task Cluster_page_should_show_the_decision_of_an_autoscaler_on_another_node()
    {
        var status = Cluster[0].Running.Parts.Autoscaler;
        status.RecordAction("scaling from 3 to 4 nodes");
        var decision = new Node.ScaleDecision(Node.ScaleVerdict.Changing, 4, "n4 is joining");
        status.Publish(new Node.ScalingOutcome(decision), TimeSpan.FromHours(5), new Protocol.NodeLimits(3, 9));
        await using var page = await browser.OpenAsync(Cluster[1], "cluster");
        var section = page.Tab.GetByLabel("Autoscaler");
        await ConsolePage.SeesAsync(section, "Target of 4 nodes: n4 is joining.");
        await ConsolePage.SeesAsync(section, "scaling from 3 to 4 nodes.Runs on n1. Filling a new node takes about 5 h.");
        status.Clear();
        await Assertions.Expect(section).ToBeHiddenAsync();
    }

    [BrowserFact]
    public async Task Last_backup_should_appear_when_it_is_recorded()
    {
        await using var page = await browser.OpenAsync(Cluster[1], "cluster");
        await ConsolePage.SeesAsync(page.Tab.GetByLabel("Maintenance"), "Last backupnone recorded");
        var startedAt = DateTimeOffset.UtcNow.AddHours(-5);
        await Http.PostAsync("/cluster/backup:record", System.Text.Json.JsonSerializer.Serialize(
            new { id = "000042-20260131T120000Z", startedAt, completedAt = startedAt, keys = 4000, bytes = 9, isIncremental = true }));
        await ConsolePage.SeesAsync(page.Tab.GetByLabel("Maintenance"), "5 h ago, 4,000 keysIncremental, 000042-20260131T120000Z");
    }

    [BrowserFact]
    public async Task Cluster_page_should_show_what_waits_until_the_upgrade_is_finalized()
    {
        await using var cluster = await OneNode.StartAsync();
        await cluster.UndoFinalizationAsync();
        await using var page = await browser.OpenAsync(cluster[0], "cluster");
        var findings = page.Tab.GetByLabel("Findings");
        await ConsolePage.SeesAsync(findings, "Rejecting the cursor of another listing");
        await ConsolePage.SeesAsync(findings, "akkakv cluster finalize");

        await cluster.Http.PostAsync("/cluster/finalize", "");

        await page.Text("is not finalized").WaitForAsync(new LocatorWaitForOptions { State = WaitForSelectorState.Detached });
    }

    [BrowserFact]
    public async Task Mixed_version_cluster_should_show_what_each_member_reports()
    {
        await using var page = await browser.OpenAsync(Cluster[0], "nodes", width: 390, prepare: ScriptedCluster.AnswerAsync);
        await ConsolePage.SeesAsync(page.Tab.Locator(".verdict"), "199 of 200 nodes upRunning version 0.5.0 and version 0.6.0.");
        var rows = page.Tab.Locator("tbody tr");
        await ConsolePage.SeesAsync(rows.First, "12 days1.25 of 83.0 GB of 4.0 GB2026-03-01 08:00 UTC");
        await ConsolePage.SeesAsync(rows.Last, "0.5.0");
        await ConsolePage.SeesAsync(rows.Filter(new LocatorFilterOptions { HasText = ScriptedCluster.Away }), "down");
        Assert.True(await page.Tab.EvaluateAsync<bool>(Phone), "The page is wider than the phone.");

        await page.Tab.EvaluateAsync("location.hash = '#/cluster'");
        await ConsolePage.SeesAsync(page.Tab.GetByLabel("Findings"), "Anyone who can reach the HTTP port");
    }

    [BrowserFact]
    public async Task Cluster_page_should_require_the_admin_token_but_keys_page_should_not()
    {
        await using var cluster = new TestCluster(1, $"{OneNode.Hocon}akkakv.http.admin-token = a-token-of-a-test");
        await cluster[0].StartAndServeAsync();
        await cluster.Http.PutAsync("/kv/open", "to all");
        await using var page = await browser.OpenAsync(cluster[0], "keys?key=open");
        await ConsolePage.SeesAsync(page.Tab.Locator("pre"), "to all");

        await page.Tab.GetByRole(AriaRole.Link, new PageGetByRoleOptions { Name = "Cluster", Exact = true }).ClickAsync();
        foreach (var (token, response) in new[] { ("a-wrong-token-of-a-test", "Invalid token."), ("a-token-of-a-test", "1") })
        {
            await page.Tab.GetByLabel("Token").FillAsync(token);
            await page.Button("Sign in").ClickAsync();
            await ConsolePage.SeesAsync(page.Tab.Locator("main"), response);
        }

        await ConsolePage.SeesAsync(page.Heading, "Cannot tolerate another node failure");
        Assert.DoesNotContain("a-token-of-a-test", page.Tab.Url, StringComparison.Ordinal);
    }

    [BrowserFact]
    public async Task Viewer_should_see_every_page_with_its_buttons_disabled()
    {
        const string Reason = "Your token is read-only.";
        await using var cluster = new TestCluster(
            1, $"{OneNode.Hocon}akkakv.http {{ admin-token = a-token-of-a-test, viewer-token = a-token-to-look-with }}");
        await cluster[0].StartAndServeAsync();
        var put = await cluster.Http.PutAsync("/kv/seen", "by all");
        Assert.True(put.Status == HttpStatusCode.NoContent, put.Text);
        await using var page = await browser.OpenAsync(cluster[0], "changes?node=n1");
        await page.Tab.GetByLabel("Token").FillAsync("a-token-to-look-with");
        await page.Button("Sign in").ClickAsync();
        await ConsolePage.SeesAsync(page.Heading, "Grow, shrink, rebalance");
        await Assertions.Expect(page.Button("Stage")).ToBeDisabledAsync();
        await ConsolePage.SeesAsync(page.Tab.GetByRole(AriaRole.Group).Filter(new LocatorFilterOptions { Has = page.Button("Stage") }), Reason);

        await page.Tab.EvaluateAsync("location.hash = '#/keys?key=seen'");
        await ConsolePage.SeesAsync(page.Text("All replicas are in sync"), "All");
        await Assertions.Expect(page.Button("Delete")).ToBeDisabledAsync();
        await ConsolePage.SeesAsync(page.Text(Reason), Reason);

        await page.Tab.EvaluateAsync("location.hash = '#/changes'");
        await page.Button("Sign out").ClickAsync();
        await page.Tab.GetByLabel("Token").FillAsync("a-token-of-a-test");
        await page.Button("Sign in").ClickAsync();
        await Assertions.Expect(page.Button("Stage")).ToBeEnabledAsync();
    }

    private async Task WriteSiblingsAsync(string key, IEnumerable<string> values)
    {
        var context = (await Http.PutAsync($"/kv/{key}", "[]")).Context;
        foreach (var value in values) await Http.PutAsync($"/kv/{key}", value, ("X-AkkaKv-Context", context));
    }
}
