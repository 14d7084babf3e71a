using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The transactions that order the writes of a restored collection with clients and with the sweep. Pure.</summary>
/// <remarks>
/// The backup's head is valid only while all of its pages are as they were restored, but a request can be repeated or delayed indefinitely.
/// Clients can change the pages only after the head is installed, which therefore happens once: it clears the anchor's pending mark. Only
/// the sweep deletes that anchor or the unused pages, and it fences the restore first. Pages are stored only while the anchor
/// is pending and the restore is not fenced, so a late page neither changes a tree nor outlives its anchor.
/// </remarks>
internal static class RestoredHead
{
    /// <summary>The content type of a restored anchor until its head is installed.</summary>
    public const string PendingAnchorType = "application/vnd.akkakv.pending-anchor";

    private static BadRequest Ended { get; } = new("The restore has already ended.");

    /// <summary>Writes the pages whose heads have not been installed yet. A failure changes nothing.</summary>
    /// <param name="keys">The transaction.</param>
    /// <param name="pages">The writes, whose IDs all name the same restore.</param>
    public static BadRequest? StorePages(ITransactionKeys keys, IReadOnlyList<Put> pages)
    {
        if (IsFenced(keys, CollectionHead.RestoreOf(IdOf(pages[0])))) return Ended;
        foreach (var page in pages)
        {
            if (keys.Read(AnchorOf(page)).Value?.ContentType == PendingAnchorType) keys.Set(page.Key, new StoredValue(page.Value));
        }

        return null;
    }

    public static ReadOnlyMemory<byte> AnchorOf(Put page) => CollectionKeys.Anchor(IdOf(page));

    /// <summary>Writes a head that has pages, unless an earlier request has done so. A failure changes nothing.</summary>
    /// <param name="keys">The transaction.</param>
    /// <param name="head">The write, whose ID names the restore.</param>
    /// <param name="overwrite">False to keep an existing value, and leave the pages to the sweep.</param>
    public static BadRequest? Install(ITransactionKeys keys, Put head, bool overwrite)
    {
        var id = CollectionHead.IdOf(head.Value, head.ContentType);
        var (anchor, keepsValue) = (keys.Read(CollectionKeys.Anchor(id)).Value, !overwrite && keys.Read(head.Key).Value is not null);
        if (IsFenced(keys, CollectionHead.RestoreOf(id))) return Ended;
        if (anchor is null) return new BadRequest($"The pages of {TransactionEvaluator.Describe(head.Key)} have not been restored.");
        if (anchor.ContentType != PendingAnchorType) return null;
        // If two heads in a backup have the same ID, the pages belong to the one that the anchor names.
        if (!anchor.Bytes.Span.SequenceEqual(head.Key.Span)) return null;
        keys.Set(CollectionKeys.Anchor(id), new StoredValue(head.Key));
        if (!keepsValue) keys.Set(head.Key, new StoredValue(head.Value, head.ContentType, head.ExpiresAtUnixMilliseconds));
        return null;
    }

    /// <summary>Prevents a restore, and all earlier ones, from storing further pages and heads.</summary>
    public static void Fence(ITransactionKeys keys, uint restore)
    {
        if (IsFenced(keys, restore)) return;
        var value = new byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32LittleEndian(value, restore);
        keys.Set(TransactionKeys.RestoreFence, new StoredValue(value));
    }

    private static Guid IdOf(Put page) => CollectionKeys.Parse(page.Key.Span)!.Value.Id;

    private static bool IsFenced(ITransactionKeys keys, uint restore) =>
        keys.Read(TransactionKeys.RestoreFence).Value is { } fence && BinaryPrimitives.ReadUInt32LittleEndian(fence.Bytes.Span) >= restore;
}
