using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>A node with its own actor system inside this process.</summary>
internal sealed class EmbeddedNode : LocalNode
{
    private readonly Task<NodeEnd> _ended;
    private volatile AkkaKvNode _node;
    private volatile bool _isStopping;

    private EmbeddedNode(NodePlan plan, AkkaKvNode node)
        : base(plan)
    {
        _node = node;
        _ended = KeepAsync();
    }

    public override int ProcessId => Environment.ProcessId;

    public override Task<NodeEnd> Ended => _ended;

    /// <exception cref="NodeStartException">The node cannot start.</exception>
    public static async Task<LocalNode> StartAsync(NodePlan plan, CancellationToken cancellationToken) =>
        new EmbeddedNode(plan, await AkkaKvNode.StartAsync(NodeSettings.FromFile(plan.ConfigPath), cancellationToken));

    public override async Task StopAsync()
    {
        _isStopping = true;
        await _node.DisposeAsync();
        await _ended;
    }

    /// <summary>Waits until the node stops, restarting it on request, for example so that it can move its data directory aside.</summary>
    private async Task<NodeEnd> KeepAsync()
    {
        while (true)
        {
            try
            {
                await _node.WhenStopped;
                return new NodeEnd(null, "has stopped");
            }
            catch (NodeStartException again) when (again.CanStartAgain && !_isStopping)
            {
                if (await RestartAsync() is { } failure) return failure;
            }
            catch (NodeStartException dismissal) when (dismissal.IsDismissal)
            {
                return NodeEnd.Left;
            }
            catch (NodeStartException rejection)
            {
                return new NodeEnd(null, "failed to start: " + rejection.Message);
            }
        }
    }

    private async Task<NodeEnd?> RestartAsync()
    {
        try
        {
            _node = await AkkaKvNode.StartAsync(_node.Settings);
            // StopAsync may have been called in the meantime, while there was no running node to stop.
            if (_isStopping) await _node.DisposeAsync();
            return null;
        }
        catch (NodeStartException rejection)
        {
            return new NodeEnd(null, "failed to start: " + rejection.Message);
        }
    }
}
