using System.Text;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Node.Tests;

public sealed class SortedSetTreeTests(ITestOutputHelper output)
{
    private static readonly byte[] Key = "key"u8.ToArray();

    /// <summary>In some runs, the set begins without buffers, like one that a release before 0.3.0 has stored.</summary>
    [Fact]
    [Soak("redis")]
    public void Set_should_match_a_dictionary_and_account_for_every_page() => Seeded.Run(6, seed =>
    {
        var random = new Random(seed);
        var pages = new MemoryPages(random.Next(128, 1_000)) { Waits = seed % 3 > 0 };
        var head = CollectionHead.Empty;
        var model = new Dictionary<string, double>();
        for (var step = 0; step < 100; step++)
        {
            // A list has the same tree, but never gets buffers.
            var type = step < 30 * (seed % 2) ? CollectionType.List : CollectionType.SortedSet;
            if (random.Next(3) == 0) pages.Evict();
            head = Apply(head, pages, DrawChange(random, model), type);
            var probes = Enumerable.Range(0, 5).Select(_ => DrawMember(random)).ToList();
            Apply(head, pages, set => AssertMatches(model, set, probes), type);
            AssertPagesAreLinked(head, pages);
        }

        for (var step = 0; step < 1_000 && !head.Metadata.IsEmpty; step++) head = Apply(head, pages, set => set.CleanIndex(2_000));
        Assert.Equal(2 * model.Count, head.Root.Measure().Entries);
    });

    [Fact]
    public void Buffers_should_cut_the_bytes_of_a_new_score_to_less_than_a_quarter()
    {
        var plain = WrittenBytesOfNewScores(CollectionType.List);
        var buffered = WrittenBytesOfNewScores(CollectionType.SortedSet);

        output.WriteLine($"{plain} bytes without buffers, {buffered} with them");
        Assert.InRange(buffered, 1, plain / 4);
    }

    [Fact]
    public void Large_removal_should_use_few_pages_and_keep_the_digest_of_the_remaining_members()
    {
        var pages = new MemoryPages(CollectionLimits.DefaultPageBytes) { Waits = true };
        var expected = Apply(CollectionHead.Empty, pages, set => set.Fill(Members(20_000, 10_000)));
        var head = Apply(CollectionHead.Empty, pages, set => set.Fill([.. Members(0, 29_990)]));
        pages.Evict();

        head = Apply(head, pages, set => set.RemoveRange(0, 20_000));

        Assert.InRange(pages.UsedCount, 1, 80);
        head = Apply(head, pages, set => Members(29_990, 10).ForEach(member => set.Set(member, previous: null)));
        Assert.True(DigestOf(head, pages).HasShapeOf(DigestOf(expected, pages)));
        Assert.Equal(DigestOf(expected, pages).Sum, DigestOf(head, pages).Sum);
    }

    private static List<ScoredMember> Members(int first, int count) =>
        [.. Enumerable.Range(first, count).Select(number => new ScoredMember(Encoding.UTF8.GetBytes($"member-{number:D12}"), number))];

    private static long WrittenBytesOfNewScores(CollectionType type)
    {
        var random = new Random(1);
        var members = Members(0, 20_000);
        var pages = new MemoryPages(CollectionLimits.DefaultPageBytes);
        var head = Apply(CollectionHead.Empty, pages, set => set.Fill(members), type);
        var before = pages.WrittenBytes;
        foreach (var member in members.Take(4_000))
            head = Apply(head, pages, set => set.Set(member with { Score = random.Next(members.Count) }, member.Score), type);
        return pages.WrittenBytes - before;
    }

    private static CollectionDigest DigestOf(CollectionHead head, MemoryPages pages)
    {
        var digest = CollectionDigest.Start(head.Encode(), CollectionType.SortedSet.ContentType(CollectionForm.Head))!;
        for (var level = digest.TakePending(); level.Count > 0; level = digest.TakePending())
            level.ForEach(page => digest.Add(page, new TreePage(pages.Stored[CollectionKeys.Page(head.Id, page.Child.Link.Number)])));
        return digest;
    }

    private static string DrawMember(Random random) => new string('p', random.Next(40) == 0 ? 300 : 0) + random.Next(1_500);

    private static List<string> Ranked(Dictionary<string, double> model) =>
        [.. model.Keys.OrderBy(member => model[member]).ThenBy(member => member, StringComparer.Ordinal)];

    /// <summary>Changes the model, and returns the same change for the set.</summary>
    private static Action<SortedSetTree> DrawChange(Random random, Dictionary<string, double> model)
    {
        var members = Enumerable.Range(0, random.Next(1, random.Next(4) == 0 ? 400 : 5)).Select(_ => DrawMember(random)).ToList();
        switch (random.Next(10))
        {
            case 0:
                return set => set.CleanIndex(500);
            case 1:
                members.ForEach(member => model.Remove(member));
                return set => members.ForEach(member => set.Remove(Encoding.UTF8.GetBytes(member)));
            case 2 or 3 or 4:
                var start = random.Next(2) * random.Next(model.Count + 1);
                var end = Math.Min(model.Count, start + random.Next(random.Next(3) == 0 ? 600 : 30));
                Ranked(model)[start..end].ForEach(member => model.Remove(member));
                return set => set.RemoveRange(start, end);
            default:
                members.ForEach(member => model[member] = random.Next(-3, 4));
                var scored = members.ConvertAll(member => new ScoredMember(Encoding.UTF8.GetBytes(member), model[member]));
                return set =>
                {
                    set.Prefetch(scored.Select(member => member.Member), scored);
                    scored.ForEach(member => set.Set(member, set.ScoreOf(member.Member)));
                };
        }
    }

    private static void AssertMatches(Dictionary<string, double> model, SortedSetTree set, List<string> probes)
    {
        var ranked = Ranked(model);
        var scanned = set.WithoutStale(set.Members.Scan(0, long.MaxValue, int.MaxValue).Members);
        Assert.Equal(string.Join(' ', ranked), string.Join(' ', set.Range(0, set.Count).Select(one => Encoding.UTF8.GetString(one.Member.Span))));
        Assert.Equal(ranked.Count, scanned.Count);
        Assert.True(scanned.Select(SortedSetTree.Decode).All(one => model[Encoding.UTF8.GetString(one.Member.Span)] == one.Score));
        foreach (var probe in probes)
        {
            var member = Encoding.UTF8.GetBytes(probe);
            Assert.Equal(model.TryGetValue(probe, out var score) ? score : null, set.ScoreOf(member));
            if (!model.ContainsKey(probe)) continue;
            Assert.Equal(ranked.IndexOf(probe), set.RankOf(new ScoredMember(member, score)));
            Assert.Equal(member, set.At([ranked.IndexOf(probe)])[0].Member.ToArray());
        }
    }

    /// <summary>Every stored page of the set must be reachable from its head or from an anchor.</summary>
    private static void AssertPagesAreLinked(CollectionHead head, MemoryPages pages)
    {
        var own = pages.Stored.Keys.Where(key => CollectionKeys.Parse(key.Span) is (var id, > 0) && id == head.Id)
            .ToLookup(key => key.Span.StartsWith(CollectionKeys.PagePrefix), key => CollectionKeys.Parse(key.Span)!.Value.Number);
        Assert.Equal(own[true].Count(), CountBelow(head.Root) + own[false].Sum(CountFrom));

        int CountFrom(long number) => 1 + CountBelow(new TreePage(pages.Stored[CollectionKeys.Page(head.Id, number)]));

        int CountBelow(TreePage page)
        {
            Assert.True(page.BufferBytes <= pages.PageBytes);
            return page.IsLeaf ? 0 : Enumerable.Range(0, page.Count).Sum(index => CountFrom(page.Link(index).Number));
        }
    }

    private static CollectionHead Apply(
        CollectionHead head, MemoryPages pages, Action<SortedSetTree> change, CollectionType type = CollectionType.SortedSet)
    {
        while (true)
        {
            var collection = new StoredCollection(type, head, pages);
            try
            {
                change(new SortedSetTree(collection));
                return collection.Save(Key, pages.Write) is { } saved ? CollectionHead.Decode(saved.Bytes) : CollectionHead.Empty;
            }
            catch (CollectionException)
            {
                Assert.True(pages.LoadRequested());
            }
        }
    }
}
