namespace AkkaKv.Cli;

/// <summary>Reports a local cluster's events to the user. Implementations must be thread-safe.</summary>
internal interface IDevReport
{
    void State(NodePlan node, string state);

    void Ready(DevPlan plan, IReadOnlyList<LocalNode> nodes);

    /// <summary>Reports a running node that is not a cluster member.</summary>
    void Outside(NodePlan node);

    void Ended(LocalNode node, NodeEnd end, bool willRestart);

    void Restarted(LocalNode node);

    void Stopping();

    void Stopped();
}
