using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a change does to the entry with its key. The numeric values are part of the disk format.</summary>
internal enum ChangeKind : byte
{
    Remove = 0,
    Replace = 1,
    Add = 2,
}

/// <summary>Encodes and applies the changes that a branch holds back from a child, as in a B-epsilon tree. Pure.</summary>
/// <remarks>
/// A <em>change</em> is an entry whose value begins with a <see cref="ChangeKind"/>, and a <em>buffer</em> is a leaf of changes. Every
/// change knows whether its key exists, so a link's count of entries can include its buffer, and ranks stay exact.
/// </remarks>
internal static class ChangeBuffer
{
    public static TreeEntry ChangeOf(ChangeKind kind, ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value) =>
        new(key, (byte[])[(byte)kind, .. value]);

    /// <summary>The entry's value after a change; null if the change removes it.</summary>
    public static ReadOnlyMemory<byte>? ValueOf(TreeEntry change) =>
        KindOf(change) == ChangeKind.Remove ? default(ReadOnlyMemory<byte>?) : change.Value[1..];

    /// <summary>The effect of a change on the number of entries.</summary>
    public static int DeltaOf(TreeEntry change) => (int)KindOf(change) - (int)ChangeKind.Replace;

    /// <summary>The effect of two changes of one key; null if the second removes what the first has added.</summary>
    public static TreeEntry? Combine(TreeEntry older, TreeEntry newer)
    {
        Invariant.Assert((KindOf(older) == ChangeKind.Remove) == (KindOf(newer) == ChangeKind.Add));
        return (KindOf(older), KindOf(newer)) switch
        {
            (ChangeKind.Add, ChangeKind.Remove) => null,
            (ChangeKind.Add, _) => ChangeOf(ChangeKind.Add, newer.Key, newer.Value.Span[1..]),
            (ChangeKind.Remove, _) => ChangeOf(ChangeKind.Replace, newer.Key, newer.Value.Span[1..]),
            _ => newer,
        };
    }

    /// <summary>Changes the entries of a leaf, or adds the changes to the buffers of a branch.</summary>
    /// <param name="page">The page.</param>
    /// <param name="changes">At least one change, in the order of their keys.</param>
    public static TreePage Apply(TreePage page, ReadOnlySpan<TreeEntry> changes) =>
        page.IsLeaf ? Merge(page, changes, ApplyToEntry) : Distribute(page, changes);

    private static ChangeKind KindOf(TreeEntry change) => (ChangeKind)change.Value.Span[0];

    private static TreeEntry? ApplyToEntry(TreeEntry? existing, TreeEntry change)
    {
        Invariant.Assert(existing.HasValue == (KindOf(change) != ChangeKind.Add));
        return ValueOf(change) is { } value ? new TreeEntry(change.Key, value) : null;
    }

    private static TreeEntry? ApplyToChange(TreeEntry? existing, TreeEntry change) =>
        existing is { } older ? Combine(older, change) : change;

    private static TreePage Merge(TreePage leaf, ReadOnlySpan<TreeEntry> changes, Func<TreeEntry?, TreeEntry, TreeEntry?> apply)
    {
        var first = leaf.Find(changes[0].Key.Span);
        var merged = new List<TreeEntry>(changes.Length + leaf.Find(changes[^1].Key.Span) - first);
        var next = first;
        foreach (var change in changes)
        {
            TreeEntry? existing = null;
            while (existing is null && next < leaf.Count)
            {
                var entry = leaf[next];
                var order = entry.Key.Span.SequenceCompareTo(change.Key.Span);
                if (order > 0) break;
                if (order == 0) existing = entry;
                else merged.Add(entry);
                next++;
            }

            if (apply(existing, change) is { } result) merged.Add(result);
        }

        return leaf.Splice(first, next - first, CollectionsMarshal.AsSpan(merged));
    }

    private static TreePage Distribute(TreePage branch, ReadOnlySpan<TreeEntry> changes)
    {
        var first = branch.Find(changes[0].Key.Span);
        var links = branch.Entries(first, branch.Find(changes[^1].Key.Span) + 1);
        for (var place = 0; place < links.Length; place++)
        {
            var count = place == links.Length - 1 ? changes.Length : CountBelow(changes, links[place + 1].Key.Span);
            if (count > 0) links[place] = links[place] with { Value = AddToLink(new TreeChild(branch, first + place), changes[..count]) };
            changes = changes[count..];
        }

        return branch.Splice(first, links.Length, links);
    }

    private static int CountBelow(ReadOnlySpan<TreeEntry> changes, ReadOnlySpan<byte> key)
    {
        var count = 0;
        while (count < changes.Length && changes[count].Key.Span.SequenceCompareTo(key) < 0) count++;
        return count;
    }

    private static byte[] AddToLink(TreeChild child, ReadOnlySpan<TreeEntry> changes)
    {
        var entries = child.Link.Entries;
        foreach (var change in changes) entries += DeltaOf(change);
        Invariant.Assert(entries >= 0);
        var link = (child.Link with { Entries = entries }).Encode();
        var buffer = child.Buffer is { } older ? Merge(older, changes, ApplyToChange) : TreePage.Of(height: 0, changes);
        return buffer.Count == 0 ? link : [.. buffer.Bytes.Span, .. link];
    }
}
