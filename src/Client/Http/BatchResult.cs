namespace AkkaKv.Protocol;

/// <summary>How the HTTP request for a batch ended.</summary>
internal abstract record BatchResult
{
    /// <summary>A node responded to every request.</summary>
    public sealed record Completed(long RingEpoch) : BatchResult;

    /// <summary>A proxy rejected the size of the body. Nothing was executed.</summary>
    public sealed record TooLarge : BatchResult;

    /// <summary>A node rejected the client's credentials, or requires some. Nothing was executed.</summary>
    public sealed record Denied(RequestFailure Failure) : BatchResult;

    /// <summary>A node had no room for the batch. Nothing was executed.</summary>
    public sealed record Busy(Overloaded Rejection) : BatchResult;

    /// <summary>Some requests have no response.</summary>
    /// <param name="Reason">A clause for error messages.</param>
    /// <param name="MayHaveExecuted">False only if it is certain that no node executed them.</param>
    public sealed record Failed(string Reason, bool MayHaveExecuted) : BatchResult
    {
        /// <summary>True if the node belongs to another cluster than the one that the batch named.</summary>
        public bool IsFromOtherCluster { get; init; }
    }
}
