namespace AkkaKv.Node;

/// <summary>The node cannot start or must stop. The message gives the cause and the next step.</summary>
public sealed class NodeStartException : Exception
{
    /// <summary>Creates the exception with a message.</summary>
    public NodeStartException(string message)
        : base(message)
    {
    }

    /// <summary>True if restarting resolves the problem, so the node can be restarted immediately.</summary>
    public bool CanStartAgain { get; init; }

    /// <summary>True if the node is stopping because it left the ring while running. This is a normal exit, not a failure.</summary>
    public bool IsDismissal { get; init; }

    /// <summary>Creates the exception with a message and its cause.</summary>
    public NodeStartException(string message, Exception inner)
        : base(message, inner)
    {
    }
}
