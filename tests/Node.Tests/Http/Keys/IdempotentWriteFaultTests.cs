using System.Globalization;
using System.Net;

namespace AkkaKv.Node.Tests;

[Soak("nodes")]
public sealed class IdempotentWriteFaultTests
{
    private const int WritersOfEachKind = 4;
    private const int WritesPerPhase = 80;

    private static readonly (string Target, string Body)[] Additions =
    [
        ("/kv:add?key=s/counter", ""),
        ("/kv:txn", """{"then":[{"op":"add","key":"s/left"},{"op":"add","key":"s/right"}]}"""),
        ("/kv:update?key=mergeable", """{"counter":{"add":1}}"""),
    ];

    private readonly int[] _completed = new int[Additions.Length];
    private volatile bool _isStopping;

    [Fact]
    public async Task Additions_should_count_once_while_nodes_fail_and_responses_are_lost()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: """akkakv.cluster.consistency.strong = ["s/"]""");
        var writers = Task.WhenAll(Enumerable.Range(0, WritersOfEachKind * Additions.Length).Select(writer => WriteAsync(cluster, writer)));

        foreach (var node in cluster.Nodes)
        {
            await WritesContinueAsync(writers);
            await node.DieAsync();
            await WritesContinueAsync(writers);
            await node.StartAndServeAsync();
            await cluster.ConnectedAsync();
        }

        _isStopping = true;
        await writers;
        int[] expected = [_completed[0], _completed[1], _completed[1], _completed[2]];
        Assert.Equal(expected, await Task.WhenAll(
            SumAsync(cluster, "s/counter"), SumAsync(cluster, "s/left"), SumAsync(cluster, "s/right"), SumAsync(cluster, "mergeable?r=all")));
    }

    private static async Task<int> SumAsync(TestCluster cluster, string key) =>
        int.Parse((await cluster.Http.GetAsync($"/kv/{key}")).Json.GetProperty("value").GetString()!, CultureInfo.InvariantCulture);

    private static async Task<bool> TryAddAsync(TestNode node, int kind, string idempotencyKey)
    {
        KvResponse response;
        try
        {
            response = await node.Http.PostAsync(Additions[kind].Target, Additions[kind].Body, ("X-AkkaKv-Idempotency-Key", idempotencyKey));
        }
        catch (Exception e) when (e is HttpRequestException or IOException or InvalidOperationException or OperationCanceledException)
        {
            // The node is down, or has stopped during the request.
            return false;
        }

        Assert.True(response.Status is HttpStatusCode.OK or HttpStatusCode.ServiceUnavailable, response.Text);
        return response.Status == HttpStatusCode.OK;
    }

    /// <summary>Ignores the first success of each addition, as if its response were lost, and sends each attempt to the next node.</summary>
    private async Task WriteAsync(TestCluster cluster, int writer)
    {
        var kind = writer % Additions.Length;
        var attempts = writer;
        for (var write = 0; !_isStopping; write++)
        {
            var idempotencyKey = $"{writer}-{write}";
            for (var successes = 0; successes < 2; successes++)
            {
                await Eventually.HoldsAsync(
                    () => TryAddAsync(cluster[attempts++ % cluster.Nodes.Count], kind, idempotencyKey), $"{idempotencyKey} succeeds");
            }

            Interlocked.Increment(ref _completed[kind]);
        }
    }

    private async Task WritesContinueAsync(Task writers)
    {
        var goals = _completed.Select(count => count + WritesPerPhase).ToArray();
        await Eventually.HoldsAsync(
            () => writers.IsCompleted || _completed.Zip(goals).All(kind => kind.First >= kind.Second), "all kinds of additions continue");
        if (writers.IsCompleted) await writers;
    }
}
