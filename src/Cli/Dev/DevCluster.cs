using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>
/// The running nodes of a local cluster. They are started in order, supervised, and stopped together. If a node exits, the exit is reported
/// and the others keep running. An autoscaler can add and remove nodes.
/// </summary>
internal sealed class DevCluster : IAsyncDisposable
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RestartPause = TimeSpan.FromSeconds(1);

    /// <summary>How long to wait for a new node to join before startup continues without it.</summary>
    private static readonly TimeSpan JoinLimit = TimeSpan.FromSeconds(30);

    private readonly DevPlan _plan;
    private readonly Func<NodePlan, CancellationToken, Task<LocalNode>> _start;
    private readonly bool _restarts;
    private readonly IDevReport _report;
    private readonly TimeProvider _time;
    private readonly Access _access;
    private readonly ConcurrentDictionary<LocalNode, bool> _outside = new();
    private readonly SemaphoreSlim _changing = new(1);
    private readonly CancellationTokenSource _stopping = new();

    /// <summary>The nodes, ordered by number. After startup, the list changes only under <see cref="_changing"/>.</summary>
    private volatile ImmutableList<LocalNode> _nodes = [];

    /// <param name="plan">The nodes, with their folders and ports.</param>
    /// <param name="start">Starts a node, in this process or a separate one.</param>
    /// <param name="restarts">Whether to restart nodes that exit unexpectedly.</param>
    /// <param name="report">Shows events to the user.</param>
    /// <param name="time">The clock for delays.</param>
    /// <param name="access">The nodes' admin token.</param>
    public DevCluster(
        DevPlan plan,
        Func<NodePlan, CancellationToken, Task<LocalNode>> start,
        bool restarts,
        IDevReport report,
        TimeProvider time,
        Access? access = null)
    {
        _access = access ?? Access.None;
        _plan = plan;
        _start = start;
        _restarts = restarts;
        _report = report;
        _time = time;
    }

    public IReadOnlyList<LocalNode> Nodes => _nodes;

    /// <summary>The running nodes that are not cluster members, because they left in a previous run.</summary>
    public IReadOnlyList<LocalNode> Outside => _nodes.FindAll(_outside.ContainsKey);

    /// <summary>The current number of nodes.</summary>
    public int Count => _nodes.Count;

    /// <summary>Starts all nodes and waits until every member is serving.</summary>
    /// <exception cref="CliException">A node exited during startup.</exception>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        foreach (var plan in _plan.Nodes)
        {
            _report.State(plan, "starting");
            _nodes = _nodes.Add(await StartNodeAsync(plan, cancellationToken));
        }

        // If one node fails, stop waiting for the others, because they might wait for it forever.
        using var failed = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var waits = _nodes.Select(node => WaitUntilServingAsync(node, failed.Token)).ToList();
        await foreach (var wait in Task.WhenEach(waits))
        {
            if (!wait.IsCompletedSuccessfully)
                await failed.CancelAsync();
        }

        await (waits.Find(wait => wait.IsFaulted) ?? Task.WhenAll(waits));
    }

    /// <summary>Supervises the nodes until the user stops the cluster.</summary>
    public async Task WatchAsync(CancellationToken stop)
    {
        await using var stopping = stop.Register(() => _stopping.Cancel());
        foreach (var node in _nodes) _ = SuperviseAsync(node);
        try
        {
            await Task.Delay(Timeout.Infinite, stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The user has stopped the cluster.
        }
    }

    /// <summary>Adds nodes, or stops the last ones and moves their data aside. Nodes must leave the ring before they are stopped.</summary>
    /// <param name="from">The number of nodes that the autoscaler assumes.</param>
    /// <param name="to">The target number of nodes.</param>
    /// <param name="reason">The reason, for the report.</param>
    /// <exception cref="CliException">
    /// The number of nodes is not <paramref name="from"/>, <paramref name="to"/> exceeds the capacity, or a node cannot be started.
    /// </exception>
    public async Task ChangeAsync(int from, int to, string reason)
    {
        await _changing.WaitAsync(_stopping.Token);
        try
        {
            if (to < 1 || to > _plan.Capacity)
            {
                var cause = $"This local cluster can have 1 to {_plan.Capacity} nodes, not {to}.";
                throw new CliException(ExitCode.Failed, $"{cause} Change the limits with `akkakv cluster autoscale`.", error: "Scaling");
            }

            if (from != _nodes.Count)
                throw new CliException(ExitCode.Failed, $"There are {_nodes.Count} nodes, not {from}.", error: "Scaling");
            while (_nodes.Count < to) await AddAsync(reason);
            while (_nodes.Count > to) await RemoveLastAsync(reason);
        }
        finally
        {
            _changing.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        // Wait for any node start or stop in progress.
        await _changing.WaitAsync();
        if (!_nodes.IsEmpty)
        {
            _report.Stopping();
            await Task.WhenAll(_nodes.Select(node => node.StopAsync()));
            _report.Stopped();
        }

        _changing.Dispose();
        _stopping.Dispose();
    }

    private async Task AddAsync(string reason)
    {
        var plan = _plan.NodeAt(_nodes.Count);
        DevPreflight.Run(_plan, plan);
        _report.State(plan, $"starting: {reason}");
        var node = await StartNodeAsync(plan, _stopping.Token);
        _nodes = _nodes.Add(node);
        _ = SuperviseAsync(node);
    }

    private async Task RemoveLastAsync(string reason)
    {
        var node = _nodes[^1];
        _nodes = _nodes.RemoveAt(_nodes.Count - 1);
        await node.StopAsync();
        node.Plan.MoveDataAside();
        _report.State(node.Plan, $"stopped: {reason}");
    }

    private async Task<LocalNode> StartNodeAsync(NodePlan plan, CancellationToken cancellationToken)
    {
        try
        {
            return await _start(plan, cancellationToken);
        }
        catch (NodeStartException exception)
        {
            throw new CliException(ExitCode.Failed, $"{plan.Name} cannot start: {exception.Message}", error: "NodeStart");
        }
    }

    /// <summary>Waits until a node is serving or is known not to be a member.</summary>
    private async Task WaitUntilServingAsync(LocalNode node, CancellationToken cancellationToken)
    {
        using var client = new KvClient(new ServerSet([node.Plan.HttpAddress], _time), RetryPolicy.Default, _time, _access);
        var (shown, started) = ("starting", _time.GetTimestamp());
        while (!node.Ended.IsCompleted)
        {
            var (isServing, state) = await ProbeAsync(client, cancellationToken);
            if (state != shown)
                _report.State(node.Plan, shown = state);
            if (isServing)
                return;
            if ((node.Plan.SeemsToHaveLeft || _time.GetElapsedTime(started) > JoinLimit) && await IsOutsideAsync(node, cancellationToken))
            {
                _outside[node] = true;
                return;
            }

            await Task.WhenAny(node.Ended, Task.Delay(ProbeInterval, _time, cancellationToken));
        }

        var end = await node.Ended;
        throw new CliException(ExitCode.Failed, $"{node.Plan.Name} {end.Reason}", $"See {node.Plan.LogPath}.", "NodeStart");
    }

    /// <summary>Checks whether the other nodes have a ring that does not include this node.</summary>
    private async Task<bool> IsOutsideAsync(LocalNode node, CancellationToken cancellationToken)
    {
        var addresses = _nodes.Where(other => other != node).Select(other => other.Plan.HttpAddress);
        using var others = new KvClient(new ServerSet(addresses, _time), RetryPolicy.Default, _time, _access);
        try
        {
            var response = await others.TryEachServerAsync(KvRequest.Admin("plan"), TimeSpan.FromSeconds(1), cancellationToken);
            if (!response.IsSuccess) return false;
            var ring = AdminQuery.Read<PlanResponse>(response);
            return ring.Waiting.Contains(node.Plan.Name) && ring.Members.All(member => member.Name != node.Plan.Name);
        }
        catch (CliException)
        {
            return false;
        }
    }

    private static async Task<(bool IsServing, string State)> ProbeAsync(KvClient client, CancellationToken cancellationToken)
    {
        const string Starting = "starting";
        try
        {
            var response = await client.TryEachServerAsync(KvRequest.Status(), TimeSpan.FromSeconds(1), cancellationToken);
            if (response.Status == HttpStatusCode.Unauthorized)
            {
                // The status route requires a token, but the readiness check does not.
                var ready = await client.TryEachServerAsync(KvRequest.Ready(), TimeSpan.FromSeconds(1), cancellationToken);
                return (ready.IsSuccess, ready.IsSuccess ? "serving" : Starting);
            }

            var status = ClusterStatus.Parse(response.Body);
            // A node has no status while it is opening its stores.
            if (status.State == ClusterStatus.Unknown) return (false, Starting);
            // Omit the details after the colon, which change constantly.
            var state = status.WaitingFor is null ? status.State : $"{status.State}, waiting for {status.WaitingFor.Split(':')[0]}";
            return (status.State == "serving", state);
        }
        catch (Exception exception) when (exception is CliException or FormatException)
        {
            return (false, Starting);
        }
    }

    private async Task SuperviseAsync(LocalNode node)
    {
        var stop = _stopping.Token;
        try
        {
            while (true)
            {
                var end = await node.Ended.WaitAsync(stop);
                // The node was removed, or it has left the ring and the autoscaler is about to remove it.
                if (!_nodes.Contains(node) || (_plan.Scaling is not null && end.ExitCode == 0)) return;
                var restarts = _restarts && !end.HasLeft;
                _report.Ended(node, end, restarts);
                if (!restarts) return;
                await Task.Delay(RestartPause, _time, stop);
                if (await RestartAsync(node, stop) is not { } next) return;
                node = next;
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The user has stopped the cluster.
        }
    }

    /// <summary>Restarts a node. Returns null if it has been removed or cannot be started.</summary>
    private async Task<LocalNode?> RestartAsync(LocalNode ended, CancellationToken stop)
    {
        await _changing.WaitAsync(stop);
        try
        {
            if (!_nodes.Contains(ended)) return null;
            var next = await StartNodeAsync(ended.Plan, stop);
            _nodes = _nodes.Replace(ended, next);
            _report.Restarted(next);
            return next;
        }
        catch (CliException exception)
        {
            _report.State(ended.Plan, exception.Message);
            return null;
        }
        finally
        {
            _changing.Release();
        }
    }
}
