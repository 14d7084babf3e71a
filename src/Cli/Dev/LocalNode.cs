namespace AkkaKv.Cli;

/// <summary>A running node of a local cluster.</summary>
internal abstract class LocalNode
{
    protected LocalNode(NodePlan plan) => Plan = plan;

    public NodePlan Plan { get; }

    public abstract int ProcessId { get; }

    /// <summary>Completes when the node has exited, for any reason.</summary>
    public abstract Task<NodeEnd> Ended { get; }

    /// <summary>Stops the node gracefully and waits for it to exit.</summary>
    public abstract Task StopAsync();
}

/// <param name="ExitCode">The exit code of the node's process; null for a node inside this process.</param>
/// <param name="Reason">How the node exited, as text that follows its name.</param>
/// <param name="HasLeft">True if it exited because it left the cluster.</param>
internal readonly record struct NodeEnd(int? ExitCode, string Reason, bool HasLeft = false)
{
    public static NodeEnd Left { get; } = new(0, "has left the cluster", HasLeft: true);
}
