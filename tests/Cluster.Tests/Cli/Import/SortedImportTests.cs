using System.Net;
using System.Text;
using System.Text.Json;
using AkkaKv.Node;
using Element = System.ReadOnlyMemory<byte>[];

namespace AkkaKv.Cli.Tests;

public sealed class SortedImportTests
{
    [Fact]
    public void Sorter_should_merge_its_runs_and_keep_the_order_of_equal_elements()
    {
        var random = new Random(1);
        var elements = Enumerable.Range(0, 3_000).Select(number => ElementOf($"{random.Next(500)} {number}")).ToList();
        using var sorter = new ElementSorter(element => element[0].Length, runBytes: 50_000);

        elements.ForEach(sorter.Add);

        var expected = elements.OrderBy(element => element[0].Length).ThenBy(element => TextOf(element[..1]), StringComparer.Ordinal);
        Assert.Equal(expected.Select(TextOf), sorter.Read().Select(TextOf));
    }

    [Fact]
    public void Repeated_field_should_keep_its_first_position_and_its_last_value()
    {
        using var hash = new SpooledCollection(CollectionType.Hash);

        hash.Add(new CollectionPart(0, [ElementOf("b old"), ElementOf("a v"), ElementOf("b new")]));

        Assert.Equal(["a v 1", "b new 0"], Assert.Single(hash.InTreeOrder()).Elements.Select(TextOf).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Sorted_set_should_be_preloaded_by_hash_and_added_by_score()
    {
        var members = Members(10_000);
        using var set = new SpooledCollection(CollectionType.SortedSet);
        set.Add(new CollectionPart(0, [.. members[5_000..], .. members]));

        var parts = set.InTreeOrder().ToList();

        var byHash = members.OrderBy(member => MemberHash.Of(member[0].Span)).Select(TextOf).ToList();
        var added = parts.FindAll(part => !part.IsPreload);
        Assert.Equal(byHash.Skip(1), parts.Where(part => part.IsPreload).SelectMany(part => part.Elements).Select(TextOf));
        Assert.Equal(byHash.Take(1).Union(members.Select(TextOf)), added.SelectMany(part => part.Elements).Select(TextOf));
        Assert.Equal([0, 1, 1_025, 2_049], added.Take(4).Select(part => part.Offset));
    }

    [Fact]
    public async Task Writer_should_hold_back_the_parts_and_send_them_as_one_sorted_part()
    {
        using var sorts = new SemaphoreSlim(1);
        var progress = new ElementProgress();
        using var writer = new CollectionWriter(sorts, progress);
        var parts = CollectionPart.Split(0, Members(600), hasMore: false).ToList();
        var row = new KvRow([1], [new KvVersion([], null, CollectionType.SortedSet.ContentType(CollectionForm.Part))]);
        var sent = new List<byte[]>();

        foreach (var part in parts) await writer.WriteAsync(row, part, RespondAsync, CancellationToken.None);

        Assert.Equal(600, JsonElement.Parse(Assert.Single(sent)).GetProperty("elements").GetArrayLength());
        Assert.Equal("600 elements read, 600 stored", progress.ToString());

        Task<KvResponse?> RespondAsync(KvRow request)
        {
            sent.Add(request.Versions[0].Value!);
            return Task.FromResult<KvResponse?>(new() { Server = new Uri("http://127.0.0.1"), Status = HttpStatusCode.NoContent, Body = [] });
        }
    }

    private static List<Element> Members(int count) => [.. Enumerable.Range(0, count).Select(number => ElementOf($"m{number} {number}"))];

    private static Element ElementOf(string words) => [.. words.Split(' ').Select(word => Encoding.UTF8.GetBytes(word))];

    private static string TextOf(Element element) => string.Join(' ', element.Select(text => Encoding.UTF8.GetString(text.Span)));
}
