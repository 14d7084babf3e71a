using System.Diagnostics;

namespace AkkaKv.Benchmarks;

/// <summary>
/// Joins, replaces, removes and rebuilds a node under load. Each change loses a receiver and then a source to SIGKILL, and is followed by
/// a check of the rows on all of their replicas.
/// </summary>
internal sealed class MoveFaults(LargeCluster cluster, ScaleOptions options, FigureLog log)
{
    private static readonly TimeSpan SampleTime = TimeSpan.FromSeconds(10);

    private readonly ClusterWorkload _workload = new("load", options.WritePercent / 100.0, 2, 2, ClusterWorkloads.PlainConnections);

    /// <summary>The process of a node that is leaving. It exits by itself, so the cluster does not watch it.</summary>
    private ServerProcess? _leaving;

    private AkkaKvServers Servers => cluster.Servers;

    /// <summary>Never killed.</summary>
    private NodeSlot Admin => Servers.Nodes[0];

    public async Task RunAsync()
    {
        try
        {
            var (second, third, fourth) = (Servers.Nodes[1], Servers.Nodes[2], await cluster.StartWaitingNodeAsync());
            await CommitAsync($"join?node={fourth.Name}");
            await ChangeAsync("join", receiver: fourth, source: second, SampleTime);

            var fifth = await cluster.StartWaitingNodeAsync();
            await CommitAsync($"replace?node={fourth.Name}&with={fifth.Name}");
            await ChangeAsync("replace", receiver: fifth, source: fourth, SampleTime, sourceLeaves: true);

            await CommitAsync($"leave?node={fifth.Name}");
            await ChangeAsync("leave", receiver: third, source: fifth, SampleTime, sourceLeaves: true);

            await Servers.KillAsync(third);
            Directory.Delete(third.DataDirectory, recursive: true);
            Servers.Start(third);
            await cluster.RequireAsync("replace the lost replica", async () => await MovingAsync() > 0);
            await ChangeAsync("rebuild", receiver: third, source: second, options.Limit);
        }
        finally
        {
            if (_leaving is not null)
                await _leaving.DisposeAsync();
        }
    }

    private async Task CommitAsync(string edit)
    {
        await cluster.Api.PostAsync(Admin, $"cluster/plan:{edit}");
        await cluster.Api.PostAsync(Admin, "cluster/commit");
        await cluster.RequireAsync("begin to move partitions", async () => await MovingAsync() > 0);
    }

    private async Task ChangeAsync(string name, NodeSlot receiver, NodeSlot source, TimeSpan verifyTime, bool sourceLeaves = false)
    {
        var clock = Stopwatch.StartNew();
        var move = MoveAsync(receiver, source, sourceLeaves);
        var length = new LoadLength(TimeSpan.Zero, 4 * options.Limit, int.MaxValue) { Until = move };
        var load = await cluster.WatchAsync(cluster.Load.RunClosedAsync(_workload, _workload.Concurrency, length, cluster.Stop));
        await move;
        // Requests to a killed node time out, and a rebuild that loses a source has no quorum. The suite fails only on wrong values.
        if (load.Failures is { } failures)
            log.Note($"During the {name}, {failures}");
        log.Cost($"{name}: time", clock.Elapsed.TotalSeconds, "s");
        log.Rate($"{name}: clients", load.Steady.DonePerSecond, "ops/s");

        // A coordinator that was killed has lost its hints, so only anti-entropy completes the rows that were overwritten.
        await cluster.VerifyAsync(name, verifyTime, mustAgree: cluster.Rows.IsOriginal);
    }

    private async Task MoveAsync(NodeSlot receiver, NodeSlot source, bool sourceLeaves)
    {
        var partitions = await MovingAsync();
        await KillAsync(receiver, whenLeft: partitions * 7 / 8);
        await KillAsync(source, whenLeft: partitions / 2);
        if (sourceLeaves)
            _leaving = Servers.Detach(source);
        await RequireAsync(async () => await MovingAsync() == 0);
        log.Progress("all partitions have moved");
        await RequireAsync(() => Task.FromResult(_leaving?.HasExited != false));
        if (_leaving is not null)
            await _leaving.DisposeAsync();
        _leaving = null;
    }

    private async Task KillAsync(NodeSlot node, int whenLeft)
    {
        var left = 0;
        await RequireAsync(async () => (left = await MovingAsync()) <= whenLeft);
        if (left == 0)
            throw new InvalidOperationException($"The move ended before {node.Name} could be killed. Use more rows.");
        log.Progress($"killing {node.Name} while {left} partitions are moving");
        await Servers.KillAsync(node);
        Servers.Start(node);
        await cluster.RequireAsync($"restart {node.Name}", async () => await cluster.Api.TryGetAsync(node, "cluster/moves") is not null);
    }

    private Task RequireAsync(Func<Task<bool>> isDoneAsync) => cluster.RequireAsync("move the partitions", isDoneAsync, options.Limit);

    private async Task<int> MovingAsync() => (await cluster.RingAsync()).Moving;
}
