using System.Text;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class PagedTreeTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Soak("redis")]
    public void Tree_should_match_a_list_and_account_for_every_page(bool isSorted) => Seeded.Run(40, seed =>
    {
        var random = new Random(seed);
        var (pages, head, model) = (new MemoryPages(random.Next(96, 400)), CollectionHead.Empty, new List<string>());
        for (var step = 0; step < 200; step++)
        {
            if (random.Next(3) == 0) pages.Evict();
            head = Apply(head, pages, DrawChange(random, model, isSorted));

            var (entries, linked) = (new List<string>(), new List<long>());
            Visit(pages, head.Id, head.Root, entries, linked);
            Assert.Equal(model, entries);
            SweepDiscarded(pages);
            Assert.Equal(linked.Count + (head.IsPaged ? 1 : 0), pages.Stored.Count);
        }
    });

    [Theory]
    [InlineData("RPUSH k", "m{0}", "LINDEX k 54321|LSET k 54321 x|LPUSH k x|RPOP k|LTRIM k 30000 70000", 160)]
    [InlineData("SADD k", "m{0}", "SISMEMBER k m54321|SADD k x|SREM k m54321", 8)]
    [InlineData("HSET k", "m{0} v", "HGET k m54321|HSET k x v|HDEL k m54321", 8)]
    [InlineData("ZADD k", "{0} m{0}", "ZRANK k m54321|ZADD k 7 m54321|ZCOUNT k 1000 90000|ZREM k m77777", 12)]
    [Soak("redis")]
    public void Command_on_a_large_collection_should_use_few_pages(string add, string element, string commands, int limit)
    {
        var keys = new MemoryKeyspace { Pages = new(CollectionLimits.DefaultPageBytes) };
        foreach (var numbers in Enumerable.Range(0, 100_000).Chunk(1_000))
            keys.Run($"{add} {string.Join(' ', numbers.Select(number => string.Format(null, element, number)))}");

        foreach (var command in commands.Split('|'))
        {
            keys.Pages.Evict();
            Assert.False(keys.Run(command).IsError, command);
            Assert.InRange(keys.Pages.UsedCount, 1, limit);
        }
    }

    [Fact]
    public void List_beyond_the_limit_of_a_reply_should_be_searched_but_not_returned()
    {
        var keys = new MemoryKeyspace { Pages = new(CollectionLimits.DefaultPageBytes) { Waits = true } };
        keys.Run(new CommandArguments(["RPUSH"u8.ToArray(), "k"u8.ToArray(), .. Enumerable.Repeat(new byte[1 << 20], 65), "last"u8.ToArray()]));
        keys.Pages.Evict();

        keys.Check("""
            LRANGE k 0 -1 => -ERR The command reads more than 64 MiB at once...
            LPOP k 65 => -ERR The command reads more than 64 MiB at once...
            """);
        Assert.Equal(0, keys.Pages.UsedCount);
        Assert.Equal(64, keys.Run("LRANGE k 0 63").Items.Length);
        keys.Check("""
            LREM k 1 last => 1
            LLEN k => 65
            """);
    }

    /// <summary>Changes the model, and returns the same change for the tree.</summary>
    private static Action<PagedTree> DrawChange(Random random, List<string> model, bool isSorted)
    {
        var start = random.Next(model.Count + 1);
        if (random.Next(3) == 0)
        {
            var count = random.Next(Math.Min(random.Next(8) == 0 ? 1_000 : 6, model.Count - start) + 1);
            model.RemoveRange(start, count);
            return tree => tree.RemoveRange(start, count);
        }

        var added = Enumerable.Range(0, random.Next(1, 9))
            .Select(_ => new string('p', random.Next(20) == 0 ? random.Next(600) : 0) + random.Next(10_000)).Except(model).ToList();
        model.InsertRange(start, added);
        if (!isSorted) return tree => tree.Insert(start, [.. added.Select(text => new TreeEntry(default, Encoding.UTF8.GetBytes(text)))]);
        model.Sort(StringComparer.Ordinal);
        return tree =>
        {
            added.ForEach(text => tree.Set(Encoding.UTF8.GetBytes(text), default));
            added.ForEach(text => Assert.Equal(model.IndexOf(text), tree.RankOf(Encoding.UTF8.GetBytes(text))));
        };
    }

    private static CollectionHead Apply(CollectionHead head, MemoryPages pages, Action<PagedTree> change)
    {
        var collection = new StoredCollection(CollectionType.List, head, pages);
        try
        {
            change(collection.Tree);
        }
        catch (CollectionException) when (pages.LoadRequested())
        {
            return Apply(head, pages, change);
        }

        return collection.Save("key"u8.ToArray(), pages.Write) is { } saved ? CollectionHead.Decode(saved.Bytes) : CollectionHead.Empty;
    }

    private static void Visit(MemoryPages pages, Guid id, TreePage page, List<string> entries, List<long> linked)
    {
        for (var i = 0; i < page.Count; i++)
        {
            if (page.IsLeaf)
            {
                entries.Add(Encoding.UTF8.GetString([.. page[i].Key.Span, .. page[i].Value.Span]));
                continue;
            }

            var link = page.Link(i);
            var child = new TreePage(pages.Stored[CollectionKeys.Page(id, link.Number)]);
            Assert.True((child.Height, child.Measure(), child.Checksum) == (page.Height - 1, (link.Entries, link.Bytes), link.Checksum));
            Assert.True(child.Count > 0 && (child.Bytes.Length <= pages.PageBytes || child.Count <= 2));
            linked.Add(link.Number);
            Visit(pages, id, child, entries, linked);
        }
    }

    private static void SweepDiscarded(MemoryPages pages)
    {
        foreach (var anchor in pages.Stored.Keys.Where(key => key.Span.StartsWith(CollectionKeys.AnchorPrefix)).ToList())
        {
            if (CollectionKeys.Parse(anchor.Span) is not (var id, > 0 and var number)) continue;
            List<long> discarded = [number];
            Visit(pages, id, new TreePage(pages.Stored[CollectionKeys.Page(id, number)]), [], discarded);
            discarded.ForEach(page => pages.Write(CollectionKeys.Page(id, page), null));
            pages.Write(anchor, null);
        }
    }
}
