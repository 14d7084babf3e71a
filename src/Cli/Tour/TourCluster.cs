namespace AkkaKv.Cli;

/// <summary>The tour's cluster: three members and a spare node, each in its own process, with data in a temporary directory.</summary>
internal sealed class TourCluster : IAsyncDisposable
{
    private const int Members = 3;

    /// <summary>The number of the node that is not a member.</summary>
    public const int Spare = 4;

    private readonly TemporaryDevFolder _folder;
    private readonly DevPlan _plan;
    private readonly ChildNode?[] _nodes = new ChildNode?[Spare];
    private readonly TimeProvider _time;

    private TourCluster(TemporaryDevFolder folder, DevPlan plan, TimeProvider time)
    {
        _folder = folder;
        _plan = plan;
        _time = time;
    }

    /// <summary>The nodes' ports in the format of <c>AKKAKV_SERVERS</c>.</summary>
    public string Servers => string.Join(',', _plan.Nodes.Select(node => node.HttpPort));

    /// <summary>Starts the nodes on consecutive ports.</summary>
    /// <param name="httpPort">The HTTP port of the first node.</param>
    /// <param name="remotePort">The Akka port of the first node.</param>
    /// <param name="dataCenters">Each node's data center, or empty for a single data center.</param>
    /// <param name="time">The clock.</param>
    /// <param name="stop">Cancels startup.</param>
    /// <exception cref="CliException">A port is in use.</exception>
    public static async Task<TourCluster> StartAsync(
        int httpPort, int remotePort, IReadOnlyList<string> dataCenters, TimeProvider time, CancellationToken stop)
    {
        var folder = new TemporaryDevFolder("akkakv-tour-");
        var plan = DevPlan.Create(folder.Folder, Members, httpPort, remotePort) with
        {
            Settings =
            [
                "akkakv.trials.cut-links = on",
                """akkakv.cluster.consistency.strong = ["bank/"]""",
                // A data center with one node holds one replica of each key.
                .. dataCenters.Count == 0 ? Array.Empty<string>() : ["akkakv.cluster { replicas = 1, write-quorum = 1, read-quorum = 1 }"],
            ],
        };
        var cluster = new TourCluster(folder, plan, time);
        try
        {
            DevPreflight.Run(plan);
            foreach (var (node, dataCenter) in plan.Nodes.Zip(dataCenters))
                File.AppendAllText(node.ConfigPath, $"akkakv.node.data-center = {dataCenter}\n");
            await cluster.StartAsync(stop, 1, 2, 3);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>The plan of a node.</summary>
    /// <param name="number">The one-based node number.</param>
    public NodePlan this[int number] => _plan.NodeAt(number - 1);

    /// <summary>Starts stopped nodes and waits until each is ready, so that it can safely be stopped again.</summary>
    public async Task StartAsync(CancellationToken stop, params int[] numbers)
    {
        foreach (var number in numbers) _nodes[number - 1] = ChildNode.Start(this[number], _time);
        foreach (var number in numbers) await WaitUntilReadyAsync(number, stop);
    }

    /// <summary>Starts the spare node, which waits to join the ring.</summary>
    public void StartSpare()
    {
        DevPreflight.Run(_plan, this[Spare]);
        _nodes[Spare - 1] = ChildNode.Start(this[Spare], _time);
    }

    /// <summary>Stops a node gracefully.</summary>
    public async Task StopAsync(int number)
    {
        if (_nodes[number - 1] is not { } node) return;
        _nodes[number - 1] = null;
        await node.StopAsync();
    }

    /// <summary>Kills a node to simulate a crash.</summary>
    public async Task KillAsync(int number)
    {
        if (_nodes[number - 1] is not { } node) return;
        _nodes[number - 1] = null;
        await node.KillAsync();
    }

    public async ValueTask DisposeAsync()
    {
        for (var number = 1; number <= Spare; number++) await KillAsync(number);
        _folder.Dispose();
    }

    private async Task WaitUntilReadyAsync(int number, CancellationToken stop)
    {
        using var client = new KvClient(new ServerSet([this[number].HttpAddress], _time), RetryPolicy.Default, _time, Access.None);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100), _time);
        while (!await IsReadyAsync())
        {
            var node = this[number];
            if (_nodes[number - 1]!.Ended is { IsCompleted: true } ended)
                throw new CliException(ExitCode.Failed, $"{node.Name} {(await ended).Reason}", $"See {node.LogPath}.", "NodeStart");
            await timer.WaitForNextTickAsync(stop);
        }

        async Task<bool> IsReadyAsync()
        {
            try
            {
                return (await client.TryEachServerAsync(KvRequest.Ready(), TimeSpan.FromSeconds(1), stop)).IsSuccess;
            }
            catch (CliException)
            {
                return false;
            }
        }
    }
}
