using System.Net;
using AkkaKv.Protocol;
using AkkaKv.Testing;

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
    public async Task Rolling_restart_should_fail_no_request_and_stop_each_node_in_time()
    {
        // Long enough for a busy machine to notice, but shorter than Kubernetes needs.
        await using var cluster = await ProcessCluster.StartAsync("akkakv.http.drain-time = 8s", loops: new LoopCounts());
        using var stop = new CancellationTokenSource();
        using var probes = new Probes(cluster, stop.Token);
        for (var node = 0; node < Nodes; node++) await probes.ReadyAsync(node);
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(20) };
        await using var load = new CheckedLoad(http, new(number => cluster.AddressOf(probes.NextReady(number)))
        {
            Clients = Writers,
            PerSecond = 240,
            KeyOf = (client, number) => $"key-{client}-{number % 500}",
            Query = "",
            RetryLimit = TimeSpan.Zero,
        });

        for (var node = 0; node < Nodes; node++)
        {
            cluster[node].Terminate();
            Assert.Equal(0, await cluster[node].WaitForExitAsync(StopLimit));
            await probes.UnreadyAsync(node);
            await cluster.StartAsync(node);
            await probes.ReadyAsync(node);
        }

        await load.StopAndVerifyAsync(query: "");
        Assert.True(load.Acknowledged.Count > 100, $"Only {load.Acknowledged.Count} keys were written.");
        await stop.CancelAsync();
        await probes.Ended;
    }

    /// <summary>Readiness probes, polled slightly more often than Kubernetes does.</summary>
    private sealed class Probes : IDisposable
    {
        private readonly HttpClient _http =
            new(new SocketsHttpHandler { ConnectCallback = SocketConnector.ConnectHttpAsync }) { Timeout = TimeSpan.FromSeconds(1) };
        private readonly string?[] _missing = [.. Enumerable.Repeat("not probed yet", Nodes)];

        public Probes(ProcessCluster cluster, CancellationToken stop) =>
            Ended = Task.WhenAll(Enumerable.Range(0, Nodes).Select(node => Task.Run(() => WatchAsync(cluster, node, stop), CancellationToken.None)));

        public Task Ended { get; }

        public int NextReady(int first) =>
            Enumerable.Range(first, Nodes).Select(node => node % Nodes).FirstOrDefault(IsReady, -1) is >= 0 and var ready
                ? ready
                : throw new HttpRequestException("No node is ready.");

        public Task ReadyAsync(int node) => UntilAsync(node, isReady: true);

        public Task UnreadyAsync(int node) => UntilAsync(node, isReady: false);

        public void Dispose() => _http.Dispose();

        private bool IsReady(int node) => Volatile.Read(ref _missing[node]) is null;

        private Task UntilAsync(int node, bool isReady) => Eventually.HoldsAsync(
            Limit, () => Task.FromResult(IsReady(node) == isReady), $"n{node} is {(isReady ? "" : "not ")}ready",
            () => Task.FromResult(Volatile.Read(ref _missing[node]) ?? ""));

        private async Task WatchAsync(ProcessCluster cluster, int node, CancellationToken stop)
        {
            using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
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
                await polls.WaitForNextTickAsync(CancellationToken.None);
            }
        }
    }
}
