using System.Text;
using Element = System.ReadOnlyMemory<byte>[];

namespace AkkaKv.Node.Tests;

public sealed class SortedPartTests
{
    private readonly MemoryPages _pages = new(4096);
    private CollectionHead _head = CollectionHead.Empty;

    [Fact]
    public void Preloaded_members_should_be_invisible_and_then_be_added_without_rewriting_the_index()
    {
        var members = Enumerable.Range(0, 20_000).Select(number => ElementOf($"{number:D36} {number}")).ToList();
        var set = new SortedSetTree(Import(CollectionType.SortedSet, new CollectionPart(0, members[..1])));

        foreach (var chunk in members.OrderBy(member => MemberHash.Of(member[0].Span)).Chunk(2_000))
            set = new SortedSetTree(Import(CollectionType.SortedSet, new CollectionPart(1, chunk) { IsPreload = true }));
        Assert.Equal(1, set.Count);
        Assert.Single(CollectionElements.Read(set.Collection, cursor: 0, int.MaxValue).Elements);
        var paused = new StaleMembers(set.Stale.PausedUntil(100));
        Assert.Equal((false, true, false), (set.Stale.IsPausedAt(99), paused.IsPausedAt(99), paused.IsPausedAt(100)));
        foreach (var chunk in members.Chunk(2_000)) set = new SortedSetTree(Import(CollectionType.SortedSet, new CollectionPart(1, chunk)));

        Assert.Equal((20_000, 0), (set.Count, set.Stale.Count));
        Assert.InRange(_pages.WrittenBytes, 1, 1.5 * _pages.Stored.Values.Sum(page => page.Length));
    }

    [Fact]
    public void Fields_should_take_their_positions_and_precede_later_ones()
    {
        var part = new CollectionPart(0, [ElementOf("c v 7"), ElementOf("a v 0"), ElementOf("b v 3"), ElementOf("d v")]);

        var hash = new PagedHash(Import(CollectionType.Hash, part));

        Assert.Equal(["a", "b", "c", "d"], hash.Fields.Select(field => Encoding.UTF8.GetString(field.Name.Span)));
    }

    private static Element ElementOf(string words) => [.. words.Split(' ').Select(word => Encoding.UTF8.GetBytes(word))];

    private StoredCollection Import(CollectionType type, CollectionPart part)
    {
        var collection = new StoredCollection(type, _head, _pages);
        CollectionElements.Add(collection, part);
        _head = CollectionHead.Decode(collection.Save("key"u8.ToArray(), _pages.Write)!.Bytes);
        return new StoredCollection(type, _head, _pages);
    }
}
