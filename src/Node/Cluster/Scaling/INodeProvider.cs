namespace AkkaKv.Node;

/// <summary>
/// Starts and stops nodes. As in a Kubernetes StatefulSet, nodes are numbered consecutively from 0, and the highest-numbered node is
/// stopped first.
/// </summary>
/// <remarks>A provider is unaware of the ring. The caller must remove a node from the ring before stopping it.</remarks>
internal interface INodeProvider : IDisposable
{
    /// <summary>The names under which the nodes join the ring.</summary>
    NodeNames Names { get; }

    /// <summary>The desired node count, which may differ from the number currently running.</summary>
    Task<int> CountAsync(CancellationToken cancellation);

    /// <summary>
    /// Changes the desired node count, or throws if it was changed concurrently. Returns once the provider has accepted the new count;
    /// nodes start and stop later.
    /// </summary>
    /// <param name="from">The number that <see cref="CountAsync"/> returned.</param>
    /// <param name="to">The new number.</param>
    /// <param name="reason">A human-readable reason.</param>
    /// <param name="cancellation">Cancels the request.</param>
    Task ChangeAsync(int from, int to, string reason, CancellationToken cancellation);
}

/// <summary>A provider request failed. The autoscaler retries later.</summary>
internal sealed class NodeProviderException : Exception
{
    public NodeProviderException(string message)
        : base(message)
    {
    }
}
