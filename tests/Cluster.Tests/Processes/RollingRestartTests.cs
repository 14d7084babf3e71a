using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.Json;

namespace AkkaKv.Cluster.Tests;

/// <summary>
/// Restarts each node under load with SIGTERM, as soon as the previous one is ready. The workload mimics a Kubernetes service: it uses only
/// ready nodes and never retries.
/// </summary>
[Trait("Category", "Slow")]
public sealed class RollingRestartTests
{
    private const int Nodes = 3;
    private const int Writers = 3;

    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    [Fact]
    [Trait("Category", "Soak")]
    public async Task Rolling_restart_should_fail_no_request_and_stop_each_node_in_time()
    {
        // Long enough for a busy machine to notice, but shorter than Kubernetes needs.
        await using var cluster = await ProcessCluster.StartAsync("akkakv.http.drain-time = 8s");
        using var stop = new CancellationTokenSource();
        using var probes = new Probes(cluster, stop.Token);
        for (var node = 0; node < Nodes; node++) await probes.ReadyAsync(node);
        var failures = new ConcurrentQueue<string>();
        var written = new ConcurrentDictionary<string, string>();
        var load = Enumerable.Range(0, Writers).Select(writer => Task.Run(() => LoadAsync(cluster, probes, writer, written, failures, stop.Token))).ToArray();

        for (var node = 0; node < Nodes; node++)
        {
            var stopping = Stopwatch.StartNew();
            cluster[node].Terminate();
            Assert.Equal(0, await cluster[node].WaitForExitAsync(StopLimit));
            Assert.True(stopping.Elapsed < StopLimit, $"n{node} took {stopping.Elapsed} to stop");
            await probes.UnreadyAsync(node);
            await cluster.StartAsync(node);
            await probes.ReadyAsync(node);
        }

        await stop.CancelAsync();
        await Task.WhenAll([probes.Ended, .. load]);
        Assert.True(failures.IsEmpty, $"{failures.Count} requests of {written.Count} writes failed, such as: {string.Join('\n', failures.Take(5))}");
        Assert.True(written.Count > 100, $"only {written.Count} keys were written");
        using var http = new HttpClient { Timeout = StopLimit };
        await Parallel.ForEachAsync(written, CancellationToken.None, async (pair, _) =>
        {
            using var found = JsonDocument.Parse(await http.GetStringAsync(cluster.HttpOf(0, $"/kv/{pair.Key}"), CancellationToken.None));
            Assert.Equal(pair.Value, found.RootElement.GetProperty("value").GetString());
        });
    }

    private static async Task LoadAsync(
        ProcessCluster cluster, Probes probes, int writer, ConcurrentDictionary<string, string> written, ConcurrentQueue<string> failures, CancellationToken stop)
    {
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(20) };
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(25));
        for (var number = 0; !stop.IsCancellationRequested; number++)
        {
            await pace.WaitForNextTickAsync(CancellationToken.None);
            var node = Enumerable.Range(0, Nodes).Select(step => (number + step) % Nodes).FirstOrDefault(probes.IsReady, -1);
            if (node < 0)
            {
                failures.Enqueue("no node is ready");
                continue;
            }

            var key = string.Create(CultureInfo.InvariantCulture, $"key-{writer}-{number % 500}");
            var value = number.ToString(CultureInfo.InvariantCulture);
            try
            {
                using var put = await http.PutAsync(cluster.HttpOf(node, $"/kv/{key}?value={value}"), null, CancellationToken.None);
                if (put.StatusCode == HttpStatusCode.NoContent) written[key] = value;
                else failures.Enqueue($"put at n{node}: {(int)put.StatusCode} {await put.Content.ReadAsStringAsync(CancellationToken.None)}");
                using var get = await http.GetAsync(cluster.HttpOf(node, $"/kv/{key}"), CancellationToken.None);
                if (get.StatusCode != HttpStatusCode.OK) failures.Enqueue($"get at n{node}: {(int)get.StatusCode} {await get.Content.ReadAsStringAsync(CancellationToken.None)}");
            }
            catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
            {
                failures.Enqueue($"at n{node}: {e.GetBaseException().Message}");
            }
        }
    }

    /// <summary>Readiness probes, polled slightly more often than Kubernetes does.</summary>
    private sealed class Probes : IDisposable
    {
        private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(1) };
        private readonly string?[] _missing = [.. Enumerable.Repeat("not asked yet", Nodes)];

        public Probes(ProcessCluster cluster, CancellationToken stop) =>
            Ended = Task.WhenAll(Enumerable.Range(0, Nodes).Select(node => Task.Run(() => WatchAsync(cluster, node, stop), CancellationToken.None)));

        public Task Ended { get; }

        public bool IsReady(int node) => Volatile.Read(ref _missing[node]) is null;

        public Task ReadyAsync(int node) => UntilAsync(node, isReady: true);

        public Task UnreadyAsync(int node) => UntilAsync(node, isReady: false);

        public void Dispose() => _http.Dispose();

        private async Task UntilAsync(int node, bool isReady)
        {
            var watch = Stopwatch.StartNew();
            using var looks = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
            while (IsReady(node) != isReady)
            {
                Assert.True(watch.Elapsed < Limit, $"n{node} is {(isReady ? "not " : "")}ready after {Limit}: {Volatile.Read(ref _missing[node])}");
                await looks.WaitForNextTickAsync();
            }
        }

        private async Task WatchAsync(ProcessCluster cluster, int node, CancellationToken stop)
        {
            using var looks = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
            while (!stop.IsCancellationRequested)
            {
                string? missing = null;
                try
                {
                    using var answer = await _http.GetAsync(cluster.HttpOf(node, "/health/ready"), CancellationToken.None);
                    if (answer.StatusCode != HttpStatusCode.OK) missing = await answer.Content.ReadAsStringAsync(CancellationToken.None);
                }
                catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
                {
                    missing = e.GetBaseException().Message;
                }

                Volatile.Write(ref _missing[node], missing);
                await looks.WaitForNextTickAsync(CancellationToken.None);
            }
        }
    }
}
