using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;

namespace AkkaKv.Cluster.Tests;

/// <summary>
/// Writers on one side of a network partition. Each writes a sequence of distinct keys through that side's nodes and records the outcomes.
/// </summary>
internal sealed class SideWriter(NamespaceCluster cluster, HttpClient http, string side, int[] nodes, string parameters)
{
    private int _last;

    /// <summary>The acknowledged keys and their values.</summary>
    public ConcurrentDictionary<string, string> Acknowledged { get; } = new();

    /// <summary>The responses to failed writes.</summary>
    public ConcurrentQueue<string> Failures { get; } = new();

    /// <summary>Asserts that every write was acknowledged.</summary>
    public void ShouldHaveNoFailures() =>
        Assert.True(Failures.IsEmpty, $"{Failures.Count} writes of {side} were not acknowledged, the first:\n{string.Join('\n', Failures.Take(10))}");

    /// <summary>Writes with several writers until it is stopped. Every other key is one that the other side writes too.</summary>
    public Task RunAsync(int writers, CancellationToken stop) => Task.WhenAll(Enumerable.Range(0, writers).Select(_ => WriteAsync(stop)));

    private async Task WriteAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            var number = Interlocked.Increment(ref _last);
            var key = string.Create(CultureInfo.InvariantCulture, $"{(number % 2 == 0 ? "both" : side)}-{number}");
            var node = nodes[number % nodes.Length];
            var began = Stopwatch.GetTimestamp();
            using var answer = await http.PutAsync(cluster.HttpOf(node, $"/kv/{key}?value={side}{parameters}"), null, CancellationToken.None);
            if (answer.StatusCode == HttpStatusCode.NoContent) Acknowledged[key] = side;
            else
            {
                var took = Stopwatch.GetElapsedTime(began).TotalMilliseconds;
                Failures.Enqueue($"{key} at n{node} after {took:0} ms: {await answer.Content.ReadAsStringAsync(CancellationToken.None)}");
            }
        }
    }
}
