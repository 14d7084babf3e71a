using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Follows the links of a stored list or sorted set, and fails if its anchor or a page is missing or has other content.</summary>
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
        var (head, elements) = (CollectionHead.Decode(stored.Bytes), new List<string>());
        if (head.IsPaged)
        {
            if (await ReadHiddenAsync(CollectionKeys.Anchor(head.Id)) is not { } anchor) return null;
            if (Encoding.UTF8.GetString(anchor.Bytes.Span) != key) throw new SimulationFault($"The anchor of {key} does not name it.");
        }

        return await TryAddAsync(head.Id, head.Root, elements) ? elements : null;
    }

    private Task<StoredValue?> ReadHiddenAsync(byte[] key) =>
        HiddenKeys.Add(Encoding.UTF8.GetString(key)) ? read(key) : throw new SimulationFault("Two links lead to the same page or anchor.");

    private async Task<bool> TryAddAsync(Guid id, TreePage page, List<string> elements)
    {
        for (var i = 0; i < page.Count; i++)
        {
            if (!page.IsLeaf)
            {
                if (await ReadHiddenAsync(CollectionKeys.Page(id, page.Link(i).Number)) is not { } stored) return false;
                var child = new TreePage(stored.Bytes);
                if (child.Checksum != page.Link(i).Checksum) throw new SimulationFault($"Page {page.Link(i).Number} of {id} does not match its parent.");
                if (!await TryAddAsync(id, child, elements)) return false;
            }
            else if (page[i].Key.Span is [] or [0, ..])
            {
                elements.Add(Encoding.UTF8.GetString((page[i].Key.IsEmpty ? page[i].Value : page[i].Key[(1 + sizeof(double))..]).Span));
            }
        }

        return true;
    }
}
