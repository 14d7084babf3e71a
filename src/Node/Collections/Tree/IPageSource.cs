using System.Diagnostics.CodeAnalysis;

namespace AkkaKv.Node;

/// <summary>How this node writes trees. Nodes need not agree on it.</summary>
/// <param name="PageBytes">The size above which a page is split.</param>
internal readonly record struct TreePolicy(int PageBytes)
{
    /// <summary>The ring's number of partitions, for <see cref="PageHome"/>; 0 to let pages spread over the ring.</summary>
    public int Partitions { get; init; }

    /// <summary>True if the caller flushes the root after several operations, so that its buffers may exceed a page until then.</summary>
    public bool DefersFlush { get; init; }
}

/// <summary>The stored pages. Unless the source can wait, an operation that needs a page that is not in memory is repeated.</summary>
internal interface IPageSource
{
    TreePolicy Policy { get; }

    Guid NewId();

    /// <summary>Returns a page if it is in memory and has the checksum.</summary>
    TreePage? Find(byte[] key, ulong checksum);

    /// <summary>Asks for a page to be loaded.</summary>
    void Request(byte[] key);

    /// <summary>Loads the requested pages. Returns false if the operation must fail instead, and be repeated.</summary>
    bool TryWaitForRequests();

    /// <summary>Counts work, in bytes copied. Past a limit, the operation must fail, and is repeated away from the event loop.</summary>
    bool TryCharge(long work);

    /// <summary>Moves a changed page out of memory, if the source can.</summary>
    ReadOnlyMemory<byte> Spill(ReadOnlyMemory<byte> page);
}

/// <summary>An operation on a collection is invalid or exceeds a limit. The collection must not be saved afterward.</summary>
[SuppressMessage("Design", "CA1032:Implement standard exception constructors", Justification = "Every instance needs a message.")]
internal sealed class CollectionException(string message) : Exception(message)
{
    /// <summary>A client sees this only if the page is still missing after it was requested.</summary>
    public const string MissingPage =
        "A page of the collection is missing or damaged. Nothing was changed. Restore the key from a backup, or delete it.";

    public CollectionExcess Excess { get; init; }
}

/// <summary>What was too large for an operation on a collection.</summary>
internal enum CollectionExcess
{
    None,
    Element,
    Range,
}
