using System.IO.Hashing;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A page that a <see cref="CollectionDigest"/> still needs.</summary>
/// <param name="Child">The page's entry in its parent.</param>
/// <param name="Position">The position of the first entry in the page's subtree.</param>
internal readonly record struct PendingPage(TreeChild Child, long Position);

/// <summary>Computes a digest of a collection's elements that does not depend on how they are stored. Pure.</summary>
/// <remarks>
/// The digest is a sum of the entries' hashes, so the pages can be added in any order. Only a list's entries are hashed with their
/// positions. A hash has the same digest as a tree and as JSON, whatever the order of its fields.
/// </remarks>
internal sealed class CollectionDigest
{
    /// <summary>The section and the member's hash, which precede the member in an entry's key.</summary>
    private const int MemberPrefixBytes = 7;

    private readonly CollectionType _type;
    private readonly long _entries;
    private readonly ReadOnlyMemory<byte> _state;
    private List<PendingPage> _pending = [];

    private CollectionDigest(CollectionType type, Guid id, long entries, ReadOnlyMemory<byte> state)
    {
        _type = type;
        _entries = entries;
        _state = state;
        Id = id;
    }

    /// <summary>Empty if the collection has no pages, so that <see cref="Sum"/> is complete from the start.</summary>
    public Guid Id { get; }

    /// <summary>The digest of the entries so far.</summary>
    public ulong Sum { get; private set; }

    /// <summary>Begins with the entries in a key's value. Returns null unless it is the head of a collection or a JSON hash.</summary>
    /// <exception cref="CollectionException">The head has an unknown format.</exception>
    public static CollectionDigest? Start(ReadOnlyMemory<byte> value, string contentType)
    {
        if (CollectionTypes.Of(contentType, CollectionForm.Head) is { } type) return Start(type, CollectionHead.Decode(value));
        if (!HashValue.IsHash(contentType) || !HashValue.TryDecode(value, out var hash, out _)) return null;
        var digest = new CollectionDigest(CollectionType.Hash, Guid.Empty, hash.Count, state: default);
        foreach (var field in hash.Fields) digest.Sum += HashOf(field.Name.Span, field.Value.Span, seed: 0);
        return digest;
    }

    /// <summary>The digest of consecutive entries of a tree.</summary>
    public static ulong SumOf(CollectionType type, long position, IEnumerable<TreeEntry> entries)
    {
        var sum = 0UL;
        foreach (var entry in entries) sum += HashOf(type, position++, entry);
        return sum;
    }

    /// <summary>False if the collections differ regardless of their digests.</summary>
    public bool HasShapeOf(CollectionDigest other) =>
        _type == other._type && _entries == other._entries && _state.Span.SequenceEqual(other._state.Span);

    /// <summary>Returns the pages that have been linked to since the last call. The caller must add each of them.</summary>
    public List<PendingPage> TakePending()
    {
        var pending = _pending;
        _pending = [];
        return pending;
    }

    public void Add(PendingPage pending, TreePage stored) => Add(pending.Child.WithChanges(stored), pending.Position);

    private void Add(TreePage page, long position)
    {
        if (page.IsLeaf)
        {
            Sum += SumOf(_type, position, page.Entries(0, page.Count));
            return;
        }

        for (var i = 0; i < page.Count; i++)
        {
            var link = page.Link(i);
            _pending.Add(new PendingPage(new TreeChild(page, i), position));
            position += link.Entries;
        }
    }

    private static CollectionDigest Start(CollectionType type, CollectionHead head)
    {
        // The metadata of a hash only numbers its fields.
        var state = type == CollectionType.Stream ? head.Metadata.ToArray() : [];
        var stale = type == CollectionType.SortedSet ? new StaleMembers(head.Metadata).Count : 0;
        var digest = new CollectionDigest(type, head.Id, head.Root.Measure().Entries - stale, state);
        digest.Add(head.Root, position: 0);
        return digest;
    }

    private static ulong HashOf(CollectionType type, long position, TreeEntry entry)
    {
        // Only the index of a sorted set has values. It repeats the members, and may have stale ones.
        var value = entry.Value.Span;
        if (type == CollectionType.SortedSet && !value.IsEmpty) return 0;
        if (type != CollectionType.Hash) return HashOf(entry.Key.Span, value, seed: type == CollectionType.List ? position : 0);

        // A field's value follows its sequence number, which is a varint.
        var start = value.IndexOfAnyInRange((byte)0, (byte)0x7f) + 1;
        return HashOf(entry.Key.Span[MemberPrefixBytes..], value[start..], seed: 0);
    }

    private static ulong HashOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long seed) =>
        XxHash3.HashToUInt64(value, (long)XxHash3.HashToUInt64(key, seed));
}
