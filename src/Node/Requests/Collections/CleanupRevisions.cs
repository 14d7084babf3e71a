using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Records the latest consecutive revisions of a key by an <see cref="IndexCleanup"/> or a <see cref="PageGatherer"/>.</summary>
/// <remarks>
/// A hidden key holds the tags before and after them. A key's tags only increase, so the record stays true whatever happens to the key. If
/// it has expired, or the number of partitions has changed, <c>WATCH</c> counts the revisions as changes.
/// </remarks>
internal static class CleanupRevisions
{
    private const long LifetimeMilliseconds = 60 * 60 * 1_000;

    /// <summary>The hidden key, which is in the same partition.</summary>
    public static byte[] KeyOf(ReadOnlySpan<byte> key, Ring ring) =>
        KeySearch.FindKey(TransactionKeys.CleanupPrefix(key), PageHome.Of(key, ring.Document.Partitions.Length).Contains);

    /// <summary>True if background work may give the key with this value another revision.</summary>
    public static bool MayFollow(StoredValue value) => CollectionHead.IdOf(value.Bytes, value.ContentType) != Guid.Empty;

    /// <summary>Adds the revision that this transaction is about to write.</summary>
    public static void RecordNext(TransactionView view, ReadOnlyMemory<byte> key)
    {
        var value = new byte[2 * sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(value, TagOfLastChange(view, key));
        var nextTag = KeyRead.TagOf(view.Read(key).Revision + 1, isUnwritten: false);
        BinaryPrimitives.WriteUInt64LittleEndian(value.AsSpan(sizeof(ulong)), nextTag);
        view.Set(KeyOf(key.Span, view.Ring), new StoredValue(value, ExpiresAt: view.Now + LifetimeMilliseconds));
    }

    /// <summary>True if all of a key's revisions after the one with this tag are the cleanup's.</summary>
    public static bool AreOnlyChangesSince(TransactionView view, ReadOnlyMemory<byte> key, ulong tag) =>
        TagOfLastChange(view, key) <= tag && tag <= view.Read(key).Tag;

    public static ulong TagOfLastChange(TransactionView view, ReadOnlyMemory<byte> key)
    {
        var currentTag = view.Read(key).Tag;
        if (view.Get(KeyOf(key.Span, view.Ring)) is not { } record) return currentTag;
        var tagAfter = BinaryPrimitives.ReadUInt64LittleEndian(record.Bytes.Span[sizeof(ulong)..]);
        return tagAfter == currentTag ? BinaryPrimitives.ReadUInt64LittleEndian(record.Bytes.Span) : currentTag;
    }
}
