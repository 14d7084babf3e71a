using System.Net;
using System.Text.Json;

namespace AkkaKv.Cluster.Tests;

/// <summary>The release stored repair job state among user keys. This build leaves it in place but hides it from users.</summary>
[Soak("upgrades")]
public sealed class ReleasedStateTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    [ReleaseFact]
    public async Task Released_repair_job_state_should_be_kept_and_hidden_from_users()
    {
        var folder = Directory.CreateTempSubdirectory("akkakv-");
        try
        {
            var ports = ProcessCluster.FreePorts(2);
            var address = FormattableString.Invariant($"http://127.0.0.1:{ports[0]}");
            var configuration = Path.Combine(folder.FullName, "node.conf");
            await File.WriteAllTextAsync(configuration, FormattableString.Invariant($$"""
                akkakv {
                  node { name = "n1", data-directory = "{{Path.Combine(folder.FullName, "n1")}}" }
                  http.port = {{ports[0]}}
                  remote.port = {{ports[1]}}
                  cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1, partitions = 8 }
                  repair-jobs.enabled = on
                }
                """));
            using var http = new HttpClient { Timeout = Limit };

            await using (var released = AkkaKvProcess.StartBuild(await ReleasedBuild.ProgramAsync(ReleasedBuild.First), "node", "--config", configuration))
            {
                await released.WaitForLineAsync("n1 serves", Limit);
                using var put = await http.PutAsync(new Uri(address + "/kv/akka-persistence%2Fjournal%2Fcart-7%2F1?value=mine&timeout=60000"), null);
                Assert.Equal(HttpStatusCode.NoContent, put.StatusCode);
                await Eventually.HoldsAsync(Limit, async () =>
                {
                    using var paused = await http.PostAsync(new Uri(address + "/cluster/repair:pause?partition=3"), null);
                    return paused.IsSuccessStatusCode && await StateAsync() == "paused";
                }, "the job is paused");
                Assert.Contains(await KeysAsync(), key => key.Contains("akkakv-repair-3", StringComparison.Ordinal));
                released.Terminate();
                await released.WaitForExitAsync(Limit);
            }

            await using var node = AkkaKvProcess.Start("node", "--config", configuration);
            await node.WaitForLineAsync("n1 serves", Limit);
            await Eventually.HoldsAsync(Limit, async () => await StateAsync() == "paused", "the job is there again, paused as it was");
            Assert.Equal(["akka-persistence/journal/cart-7/1"], await KeysAsync());

            async Task<string?> StateAsync()
            {
                using var answer = await http.GetAsync(new Uri(address + "/cluster/repair?partition=3"));
                if (!answer.IsSuccessStatusCode) return null;
                using var repair = JsonDocument.Parse(await answer.Content.ReadAsStringAsync());
                return repair.RootElement.GetProperty("jobs").EnumerateArray().Select(job => job.GetProperty("state").GetString()).FirstOrDefault();
            }

            async Task<List<string>> KeysAsync()
            {
                var keys = new List<string>();
                for (string? cursor = ""; cursor is not null;)
                {
                    using var page = await http.GetAsync(new Uri(address + "/kv" + (cursor.Length == 0 ? "" : "?cursor=" + cursor)));
                    foreach (var line in (await page.Content.ReadAsStringAsync()).Split('\n', StringSplitOptions.RemoveEmptyEntries))
                    {
                        using var row = JsonDocument.Parse(line);
                        keys.Add(row.RootElement.GetProperty("key").GetString()!);
                    }

                    cursor = page.Headers.TryGetValues("X-AkkaKv-Cursor", out var next) ? next.Single() : null;
                }

                return keys;
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
