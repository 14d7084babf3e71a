using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Follows the links of a stored collection, and fails if its anchor or a page is missing or has other content.</summary>
/// <param name="read">Returns a key's value, which is empty if it is missing; null if the read has failed.</param>
internal sealed class CollectionCopy(Func<byte[], Task<StoredValue?>> read)
{
    /// <summary>The anchors and pages that have been read.</summary>
    public HashSet<string> HiddenKeys { get; } = [];

    /// <summary>Returns the elements in order, or null if a read has failed.</summary>
    public async Task<List<string>?> ReadAsync(string key)
    {
        if (await read(Encoding.UTF8.GetBytes(key)) is not { } stored) return null;
        if (stored.Bytes.IsEmpty) return [];
        if (HashValue.IsHash(stored.ContentType) && HashValue.TryDecode(stored.Bytes, out var hash, out _))
            return [.. hash.Fields.Select(field => Encoding.UTF8.GetString(field.Name.Span))];
        var (head, entries) = (CollectionHead.Decode(stored.Bytes), new List<TreeEntry>());
        if (head.IsPaged)
        {
            if (await ReadHiddenAsync(CollectionKeys.Anchor(head.Id)) is not { } anchor) return null;
            if (Encoding.UTF8.GetString(anchor.Bytes.Span) != key) throw new SimulationFault($"The anchor of {key} does not name it.");
        }

        if (!await TryAddAsync(head.Id, head.Root, entries)) return null;
        var type = CollectionTypes.Of(stored.ContentType, CollectionForm.Head)!.Value;
        var elements = ElementsOf(type, entries).Select(element => Encoding.UTF8.GetString(element.Span)).ToList();
        if (type == CollectionType.SortedSet && entries.Count != (2 * elements.Count) + new StaleMembers(head.Metadata).Count)
            throw new SimulationFault($"The index of {key} does not match its count of stale members.");
        return elements;
    }

    private static IEnumerable<ReadOnlyMemory<byte>> ElementsOf(CollectionType type, List<TreeEntry> entries) => type switch
    {
        CollectionType.List => entries.Select(entry => entry.Value),
        CollectionType.Set => entries.Select(entry => MemberIndex.Decode(entry).Key).Order(KeyComparer.Instance),
        CollectionType.Hash => PagedHash.InOrder(entries.ConvertAll(MemberIndex.Decode)).Select(field => field.Name),
        CollectionType.Stream => entries.Select(entry => StreamEntry.Decode(entry).Fields[1]),
        _ => entries.Where(entry => entry.Value.IsEmpty).Select(entry => entry.Key[(1 + sizeof(double))..]),
    };

    private Task<StoredValue?> ReadHiddenAsync(byte[] key) =>
        HiddenKeys.Add(Encoding.UTF8.GetString(key)) ? read(key) : throw new SimulationFault("Two links lead to the same page or anchor.");

    private async Task<bool> TryAddAsync(Guid id, TreePage page, List<TreeEntry> entries)
    {
        for (var i = 0; i < page.Count; i++)
        {
            if (!page.IsLeaf)
            {
                if (await ReadHiddenAsync(CollectionKeys.Page(id, page.Link(i).Number)) is not { } stored) return false;
                var child = new TreePage(stored.Bytes);
                if (child.Checksum != page.Link(i).Checksum) throw new SimulationFault($"Page {page.Link(i).Number} of {id} does not match its parent.");
                if (!await TryAddAsync(id, new TreeChild(page, i).WithChanges(child), entries)) return false;
            }
            else
            {
                entries.Add(page[i]);
            }
        }

        return true;
    }
}
