using System.Buffers.Binary;
using System.IO.Hashing;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Finds the Redis collections whose keys were copied at different moments, and do not form a tree. Pure.</summary>
/// <remarks>
/// Each link has its page's number and checksum. A tree is therefore whole if its links and its pages are the same set, which one sum per
/// collection shows after a single pass in any order.
/// </remarks>
internal sealed class TornCollections
{
    private readonly Dictionary<Guid, Tree> _trees = [];

    /// <summary>The keys of the collections that cannot be restored from the rows so far, in order.</summary>
    public List<byte[]> Keys =>
        [.. _trees.Values.Where(tree => !tree.IsWhole).SelectMany(tree => tree.Heads).OrderBy(Convert.ToHexString, StringComparer.Ordinal)];

    public void Add(BackupRow row)
    {
        foreach (var version in RecordCodec.Decode(row.Record).Versions.Where(version => !version.IsTombstone))
        {
            if (CollectionKeys.Parse(row.Key.Span) is var (id, number))
                AddHidden(row.Key.Span, TreeOf(id), number, version.Value);
            else if (CollectionHead.IdOf(version.Value, version.ContentType) != Guid.Empty)
                AddHead(row.Key.ToArray(), CollectionHead.Decode(version.Value));
        }
    }

    private static void AddHidden(ReadOnlySpan<byte> key, Tree tree, long number, ReadOnlyMemory<byte> value)
    {
        if (key.StartsWith(CollectionKeys.PagePrefix))
        {
            var page = new TreePage(value);
            tree.Balance -= HashOf(number, page.Checksum);
            AddLinks(tree, page);
        }
        else if (number == 0)
        {
            tree.AnchoredKey = value.ToArray();
        }
        else
        {
            tree.HasDiscardedSubtree = true;
        }
    }

    private static void AddLinks(Tree tree, TreePage page)
    {
        if (page.IsLeaf) return;
        foreach (var link in Enumerable.Range(0, page.Count).Select(page.Link)) tree.Balance += HashOf(link.Number, link.Checksum);
    }

    private static ulong HashOf(long number, ulong checksum)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, checksum);
        return XxHash3.HashToUInt64(bytes, seed: number);
    }

    private void AddHead(byte[] key, CollectionHead head)
    {
        var tree = TreeOf(head.Id);
        tree.Heads.Add(key);
        AddLinks(tree, head.Root);
    }

    private Tree TreeOf(Guid id)
    {
        if (!_trees.TryGetValue(id, out var tree)) _trees[id] = tree = new Tree();
        return tree;
    }

    private sealed class Tree
    {
        /// <summary>A copy from during a rename can have two.</summary>
        public List<byte[]> Heads { get; } = [];

        public byte[]? AnchoredKey { get; set; }

        /// <summary>The head may be older than the trim, and the sweep would then delete pages that it links to.</summary>
        public bool HasDiscardedSubtree { get; set; }

        /// <summary>The sum of the links' hashes, minus that of the pages'.</summary>
        public ulong Balance { get; set; }

        public bool IsWhole => Balance == 0 && !HasDiscardedSubtree && Heads is [var key] && key.AsSpan().SequenceEqual(AnchoredKey);
    }
}
