using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Consecutive keys of a range, in ascending order.</summary>
/// <param name="Keys">The keys. A page that is not the last has at least one.</param>
/// <param name="IsEnd">True if the range has no further keys.</param>
internal sealed record KeyIndexPage(IReadOnlyList<ReadOnlyMemory<byte>> Keys, bool IsEnd)
{
    /// <summary>Takes ascending keys up to the limits of a request, and skips duplicates.</summary>
    public static KeyIndexPage Of(IEnumerable<ReadOnlyMemory<byte>> ascending, ReplicaKeyScan scan)
    {
        var limitKeys = Math.Clamp(scan.LimitKeys, 1, ReplicaKeyScan.MaximumKeys);
        var limitBytes = Math.Clamp(scan.LimitBytes, 1, ReplicaKeyScan.MaximumBytes);
        var keys = new List<ReadOnlyMemory<byte>>();
        var bytes = 0;
        foreach (var key in ascending)
        {
            if (keys is [.., var last] && last.Span.SequenceEqual(key.Span)) continue;
            if (keys.Count == limitKeys || bytes >= limitBytes) return new KeyIndexPage(keys, IsEnd: false);
            keys.Add(key);
            bytes += key.Length;
        }

        return new KeyIndexPage(keys, IsEnd: true);
    }

    /// <summary>Adds keys in any order to the page. Keys outside of the range that the page covers are ignored.</summary>
    public KeyIndexPage With(IEnumerable<ReadOnlyMemory<byte>> keys, ReplicaKeyScan scan)
    {
        var added = keys.Where(new KeyBounds(scan.From, EndIn(scan)).Contains).ToList();
        if (added.Count == 0) return this;
        var page = Of(Keys.Concat(added).Order(KeyComparer.Instance), scan);
        return page with { IsEnd = page.IsEnd && IsEnd };
    }

    /// <summary>Merges the pages of several indexes. The result ends no later than the page that covers the least.</summary>
    public static KeyIndexPage Merge(IReadOnlyList<KeyIndexPage> pages, ReplicaKeyScan scan)
    {
        var shortest = pages.Where(page => !page.IsEnd).MinBy(page => page.Keys[^1], KeyComparer.Instance) ?? pages[0];
        return shortest.With(pages.Where(page => !ReferenceEquals(page, shortest)).SelectMany(page => page.Keys), scan);
    }

    /// <summary>The exclusive end of the range that the page covers; empty for no bound.</summary>
    public ReadOnlyMemory<byte> EndIn(ReplicaKeyScan scan) => IsEnd ? scan.Until : KeyBounds.After(Keys[^1].Span);
}
