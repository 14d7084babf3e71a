namespace AkkaKv.Protocol;

/// <summary>A request for one page of rows: a <see cref="Scan"/> or an <see cref="IOrderedListing"/>.</summary>
internal interface IListing : IClientRequest
{
    bool OmitsValues { get; }

    IListing WithTimeout(TimeSpan timeout);
}

/// <summary>
/// A listing that merges the indexes of all nodes into a <see cref="KeyPage"/>: <see cref="ListKeys"/> or <see cref="QueryIndex"/>. The
/// node that receives it coordinates it.
/// </summary>
internal interface IOrderedListing : IListing
{
    Consistency R { get; }

    /// <summary>The request for a page of this listing.</summary>
    /// <param name="next">The <see cref="KeyPage.Next"/> of the previous page; empty for the first page.</param>
    /// <param name="limit">The maximum number of rows.</param>
    IOrderedListing PageAt(ReadOnlyMemory<byte> next, int limit);
}
