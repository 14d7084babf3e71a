using System.Diagnostics.CodeAnalysis;

namespace AkkaKv.Node;

/// <summary>The stored pages that are in memory. It never waits, so an operation that needs another page fails and is repeated.</summary>
internal interface IPageSource
{
    /// <summary>The size above which a page is split.</summary>
    int PageBytes { get; }

    /// <summary>False while a member runs a release that cannot read collections.</summary>
    bool CanWrite { get; }

    Guid NewId();

    /// <summary>Returns a page if it is in memory and has the checksum.</summary>
    TreePage? Find(byte[] key, ulong checksum);

    /// <summary>Asks for a page to be loaded before the operation is repeated.</summary>
    void Request(byte[] key);
}

/// <summary>An operation on a collection is invalid or exceeds a limit. The collection must not be saved afterward.</summary>
[SuppressMessage("Design", "CA1032:Implement standard exception constructors", Justification = "Every instance needs a message.")]
internal sealed class CollectionException(string message) : Exception(message)
{
    /// <summary>A client sees this only if the page is still missing after it was requested.</summary>
    public const string MissingPage =
        "A page of the collection is missing or damaged. Nothing was changed. Restore the key from a backup, or delete it.";
}
