using System.Diagnostics;
using System.Net;
using System.Text.Json;
using AkkaKv.Node;
using AkkaKv.Testing;

namespace AkkaKv.Deployment.Tests;

/// <summary>Runs the dashboard and alert queries in <c>docker/monitoring</c> on a real Prometheus that scrapes a real node.</summary>
[Soak("kubernetes")]
public sealed class MonitoringTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    /// <summary>The pages that list all instruments.</summary>
    private static readonly string[] Pages = ["docs/reference/metrics.md", "docs/reference/storage.md"];

    private static readonly string Folder = Path.Combine(Files.Root, "docker", "monitoring");

    [ProgramFact("prometheus")]
    public async Task Panels_and_alerts_should_find_the_metrics_of_a_node()
    {
        var temporary = Directory.CreateTempSubdirectory("akkakv-monitoring-").FullName;
        var (remote, http, prometheus) = (LoopbackPorts.Reserve(), LoopbackPorts.Reserve(), LoopbackPorts.Reserve());
        await using var node = await AkkaKvNode.StartAsync(NodeSettings.FromHocon($$"""
            akkakv {
              node { name = n1, data-directory = "{{temporary}}/n1" }
              remote.port = {{remote}}
              http.port = {{http}}
              cluster { seed-nodes = ["127.0.0.1:{{remote}}"], expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1, partitions = 8 }
            }
            """));
        await node.WhenServing;
        using var client = new HttpClient();
        (await client.PutAsync(new Uri($"http://127.0.0.1:{http}/kv/a?value=1&timeout=60000"), null)).EnsureSuccessStatusCode();
        await client.GetStringAsync(new Uri($"http://127.0.0.1:{http}/kv/a"));

        var settings = Path.Combine(temporary, "prometheus.yaml");
        await File.WriteAllTextAsync(settings, Files.Text("docker/monitoring/prometheus.yaml")
            // By default, the first evaluation of the rules can take as long as this test's limit.
            .Replace("scrape_interval: 15s", "scrape_interval: 200ms\n  evaluation_interval: 5s", StringComparison.Ordinal)
            .Replace("alerts.yaml", Path.Combine(Folder, "alerts.yaml"), StringComparison.Ordinal)
            .Replace("\"127.0.0.1:8081\", \"127.0.0.1:8082\", \"127.0.0.1:8083\"", $"\"127.0.0.1:{http}\"", StringComparison.Ordinal));
        var start = new ProcessStartInfo("prometheus", [$"--config.file={settings}", $"--storage.tsdb.path={temporary}/data", $"--web.listen-address=127.0.0.1:{prometheus}", "--log.level=error"]);
        using var server = Process.Start(start)!;
        try
        {
            await UntilAsync(async () => (await AskAsync("rate(akkakv_request_duration_seconds_count[2s])")).GetProperty("result").GetArrayLength() > 0);
            using var dashboard = JsonDocument.Parse(Files.Text("docker/monitoring/grafana.json"));
            foreach (var panel in dashboard.RootElement.GetProperty("panels").EnumerateArray().Where(panel => panel.TryGetProperty("targets", out _)))
            {
                var title = panel.GetProperty("title").GetString()!;
                foreach (var target in panel.GetProperty("targets").EnumerateArray())
                {
                    var query = target.GetProperty("expr").GetString()!
                        .Replace("$__rate_interval", "2s", StringComparison.Ordinal).Replace("$job", ".+", StringComparison.Ordinal);
                    // A scrape that exceeds the short interval fails, and Prometheus then hides all series until the next one.
                    await UntilAsync(async () => (await AskAsync(query)).GetProperty("result").GetArrayLength() > 0, $"{title} shows nothing.");
                }
            }

            // A rule's health is unknown until its first evaluation.
            JsonElement[] alerts = [];
            await UntilAsync(async () =>
            {
                alerts = [.. (await GetAsync("rules")).GetProperty("groups")[0].GetProperty("rules").EnumerateArray()];
                return alerts.All(alert => alert.GetProperty("health").GetString() != "unknown");
            });
            Assert.All(alerts, alert => Assert.Equal("ok", alert.GetProperty("health").GetString()));
            Assert.DoesNotContain(alerts, alert => alert.GetProperty("state").GetString() == "firing");

            var behind = alerts.Single(alert => alert.GetProperty("name").GetString() == "AkkaKvConsumerBehind").GetProperty("query").GetString()!;
            var firing = Assert.Single((await AskAsync(WithFeedSamples(behind))).GetProperty("result").EnumerateArray());
            Assert.Equal(("late", "40"), (firing.GetProperty("metric").GetProperty("consumer").GetString(), firing.GetProperty("value")[1].GetString()));
        }
        finally
        {
            server.Kill();
            await server.WaitForExitAsync();
            await node.StopAsync();
            Directory.Delete(temporary, recursive: true);
        }

        Task<JsonElement> AskAsync(string query) => GetAsync($"query?query={Uri.EscapeDataString(query)}");

        async Task<JsonElement> GetAsync(string target)
        {
            using var answer = await client.GetAsync(new Uri($"http://127.0.0.1:{prometheus}/api/v1/{target}"));
            // Prometheus listens before it has read its files.
            if (answer.StatusCode == HttpStatusCode.ServiceUnavailable) throw new HttpRequestException("Prometheus is starting.");
            var text = await answer.Content.ReadAsStringAsync();
            Assert.True(answer.IsSuccessStatusCode, $"{target}: {text}");
            using var json = JsonDocument.Parse(text);
            return json.RootElement.GetProperty("data").Clone();
        }

        async Task UntilAsync(Func<Task<bool>> condition, string? failure = null)
        {
            var watch = Stopwatch.StartNew();
            using var looks = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
            while (!await HoldsAsync())
            {
                Assert.True(watch.Elapsed < Limit && !server.HasExited, failure ?? $"Prometheus did not reach the expected state within {Limit}.");
                await looks.WaitForNextTickAsync();
            }

            async Task<bool> HoldsAsync()
            {
                try
                {
                    return await condition();
                }
                catch (HttpRequestException)
                {
                    // Prometheus is not listening yet.
                    return false;
                }
            }
        }
    }

    /// <summary>Prometheus names are instrument names with underscores for dots and a unit suffix.</summary>
    [Theory]
    [InlineData("grafana.json")]
    [InlineData("alerts.yaml")]
    public void Metrics_should_be_documented(string file)
    {
        var known = Pages.SelectMany(page => Files.Text(page).Split('\n'))
            .Select(row => row.Split('|', StringSplitOptions.TrimEntries)).Where(cells => cells is [_, ['`', .., '`'], ['`', .., '`'], ..])
            .Select(cells => cells[1].Trim('`').Replace('.', '_') + cells[2].Trim('`') switch { "s" => "_seconds", "By" => "_bytes", "ms" => "_milliseconds", _ => "" })
            .ToHashSet();
        var used = System.Text.RegularExpressions.Regex.Matches(Files.Text($"docker/monitoring/{file}"), "akkakv_[a-z_]+")
            .Select(match => System.Text.RegularExpressions.Regex.Replace(match.Value, "_(total|bucket|count|sum)$", "")).Distinct().ToList();
        Assert.NotEmpty(used);
        Assert.Equal([], used.Where(name => !known.Contains(name)));
    }

    /// <summary>
    /// Replaces the metrics of feeds with samples. Feed a covers only 60 s on one node. One node has an outdated checkpoint of a consumer
    /// that is current, and another consumer is within the limit of its own feed.
    /// </summary>
    private static string WithFeedSamples(string query)
    {
        string[] covered = [Sample(3_600, "n1", "a"), Sample(60, "n2", "a"), Sample(3_600, "n1", "b")];
        string[] lags = [Sample(40, "n1", "a", "late"), Sample(5, "n1", "a", "current"), Sample(500, "n2", "a", "current"), Sample(40, "n1", "b", "other")];
        return query.Replace("akkakv_feed_covered_seconds", string.Join(" or ", covered), StringComparison.Ordinal)
            .Replace("akkakv_feed_consumer_lag_seconds", string.Join(" or ", lags), StringComparison.Ordinal);

        static string Sample(int value, string instance, string feed, string consumer = "") =>
            new Dictionary<string, string> { ["instance"] = instance, ["feed"] = feed, ["consumer"] = consumer }
                .Aggregate($"vector({value})", (series, label) => $"label_replace({series}, '{label.Key}', '{label.Value}', '', '')");
    }
}
