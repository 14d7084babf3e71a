using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Records the latest consecutive revisions that an <see cref="IndexCleanup"/> has given a key, for <c>WATCH</c>.</summary>
/// <remarks>
/// A hidden key holds the tags before and after them. A key's tags only increase, so the record stays true whatever happens to the key. If
/// it has expired, the revisions count as changes.
/// </remarks>
internal static class CleanupRevisions
{
    private const long LifetimeMilliseconds = 60 * 60 * 1_000;

    /// <summary>Adds the revision that this transaction is about to write.</summary>
    public static void RecordNext(TransactionView view, ReadOnlyMemory<byte> key)
    {
        var value = new byte[2 * sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(value, TagOfLastChange(view, key));
        var nextTag = KeyRead.TagOf(view.Read(key).Revision + 1, isUnwritten: false);
        BinaryPrimitives.WriteUInt64LittleEndian(value.AsSpan(sizeof(ulong)), nextTag);
        view.Set(TransactionKeys.Cleanup(key.Span), new StoredValue(value, ExpiresAt: view.Now + LifetimeMilliseconds));
    }

    /// <summary>True if all of a key's revisions after the one with this tag are the cleanup's.</summary>
    public static bool AreOnlyChangesSince(TransactionView view, ReadOnlyMemory<byte> key, ulong tag) =>
        TagOfLastChange(view, key) <= tag && tag <= view.Read(key).Tag;

    private static ulong TagOfLastChange(TransactionView view, ReadOnlyMemory<byte> key)
    {
        var currentTag = view.Read(key).Tag;
        if (view.Get(TransactionKeys.Cleanup(key.Span)) is not { } record) return currentTag;
        var tagAfter = BinaryPrimitives.ReadUInt64LittleEndian(record.Bytes.Span[sizeof(ulong)..]);
        return tagAfter == currentTag ? BinaryPrimitives.ReadUInt64LittleEndian(record.Bytes.Span) : currentTag;
    }
}
