namespace AkkaKv.Benchmarks;

/// <summary>Declares feeds and writes keys in a running cluster.</summary>
internal sealed class FeedCluster(AkkaKvServers nodes, NodeApi api, IAkkaKvClient client, CancellationToken stop)
{
    public static byte[] Value { get; } = RandomValue();

    public AkkaKvServers Nodes => nodes;

    public IAkkaKvClient Client => client;

    public Task<Dictionary<string, double>> MetricsAsync() => api.MetricsAsync(nodes.Nodes);

    public Task DeclareAsync(string prefix) => CommitAsync(prefix, retention: "86400");

    public Task DropAsync(string prefix) => CommitAsync(prefix, retention: "none");

    /// <summary>Puts the keys with the numbers from 0 to a count, each once.</summary>
    public Task PutAsync(string prefix, int count, int inFlight = WriteTarget.Lanes) => Parallel.ForAsync(
        0, count, new ParallelOptions { MaxDegreeOfParallelism = inFlight, CancellationToken = stop },
        async (number, _) => await client.PutAsync($"{prefix}{number}", Value, cancellationToken: CancellationToken.None));

    /// <summary>Waits for the work that earlier steps have left, such as the index of a new feed's expiries.</summary>
    public async Task WaitUntilIdleAsync()
    {
        const double IdleCores = 0.15;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(ServerGroup.StartLimit);
        using var polls = new PeriodicTimer(TimeSpan.FromSeconds(0.25));
        double before;
        do
        {
            before = nodes.CpuSeconds;
            await polls.WaitForNextTickAsync(limit.Token);
        }
        while (nodes.CpuSeconds - before > IdleCores * polls.Period.TotalSeconds);
    }

    private static byte[] RandomValue()
    {
        var value = new byte[100];
        new Random(1).NextBytes(value);
        return value;
    }

    /// <summary>Returns once every node has the new ring.</summary>
    private async Task CommitAsync(string prefix, string retention)
    {
        await api.PostAsync(nodes.Nodes[0], $"cluster/plan:feed?prefix={Uri.EscapeDataString(prefix)}&retention={retention}");
        var epoch = (await api.PostAsync(nodes.Nodes[0], "cluster/commit")).GetProperty("ringEpoch").GetInt64();
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(ServerGroup.StartLimit);
        using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        foreach (var node in nodes.Nodes)
        {
            while ((await api.GetAsync(node, "cluster/moves")).GetProperty("ringEpoch").GetInt64() < epoch)
                await polls.WaitForNextTickAsync(limit.Token);
        }
    }
}
