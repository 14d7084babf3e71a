using System.Text.Json.Nodes;
using AkkaKv.Testing;

namespace AkkaKv.Protocol.Tests;

public sealed class SiblingReadTests
{
    [Fact]
    public async Task Every_read_of_different_siblings_should_throw_with_them()
    {
        await using var kv = new InMemoryAkkaKv();
        await ForkAsync(kv, "n", "1", "2");
        var entry = await kv.GetEntryAsync<int>("n");
        Func<Task>[] reads =
        [
            () => kv.GetValueAsync<int>("n"),
            () => kv.GetManyAsync<int>(["missing", "n"]),
            () => kv.UpdateAsync<int>("n", value => value + 1),
            () => Task.FromResult(entry.Value),
        ];

        foreach (var read in reads)
        {
            var error = await Assert.ThrowsAsync<AkkaKvSiblingsException>(read);
            Assert.Equal([1, 2], error.Siblings.Cast<int>());
            Assert.Equal(("n", false), (error.Key, error.IsTransient));
            Assert.All(["IMergeable", "GetEntryAsync", "last-write-wins"], way => Assert.Contains(way, error.Message, StringComparison.Ordinal));
        }

        Assert.Equal([1, 2], entry.Siblings);
    }

    [Fact]
    public async Task Put_with_the_context_of_the_exception_should_replace_only_its_siblings()
    {
        await using var kv = new InMemoryAkkaKv();
        var start = await ForkAsync(kv, "list", "milk", "jam");
        var error = await Assert.ThrowsAsync<AkkaKvSiblingsException>(() => kv.GetValueAsync<string>("list"));
        await kv.PutAsync("list", "tea", start);

        await kv.PutAsync("list", string.Join(',', error.Siblings), new AkkaKvWriteOptions { Context = error.Context });

        Assert.Equal(["tea", "milk,jam"], (await kv.GetEntryAsync<string>("list")).Siblings);
    }

    [Fact]
    public async Task Enumeration_should_throw_only_for_the_value_of_the_entry_with_siblings()
    {
        await using var kv = InMemoryAkkaKv.WithDeclarations(new AkkaKvDeclarations().Index("by-owner", "doc/", "$.Owner"));
        await ForkAsync(kv, "doc/a", """{"Owner":"ann","Text":"x"}""", """{"Owner":"ann","Text":"y"}""");
        await kv.PutAsync("doc/b", new Document("ann", "z"));
        var changes = kv.WatchPrefixAsync<Document>("doc/", new AkkaKvWatchOptions { IncludesExisting = true });
        IAsyncEnumerable<AkkaKvEntry<Document>>[] streams =
        [
            kv.ListAsync<Document>("doc/"),
            kv.ScanAsync<Document>("doc/"),
            kv.QueryAsync<Document>("by-owner", "ann"),
            changes.TakeWhile(change => change.Kind == AkkaKvChangeKind.Put).Select(change => change.Entry),
            kv.WatchAsync<Document>("doc/a").Take(1).Concat(kv.WatchAsync<Document>("doc/b").Take(1)),
        ];

        foreach (var stream in streams)
        {
            var entries = await stream.ToDictionaryAsync(entry => entry.Key);
            Assert.Throws<AkkaKvSiblingsException>(() => entries["doc/a"].Value);
            Assert.Equal(["x", "y"], entries["doc/a"].Siblings.Select(document => document.Text));
            Assert.Equal("z", entries["doc/b"].Value!.Text);
        }
    }

    [Fact]
    public async Task Equal_siblings_should_be_one_value_unless_they_differ_in_a_member_that_the_type_lacks()
    {
        await using var kv = new InMemoryAkkaKv();
        await ForkAsync(kv, "same", """{"Owner":"é","Text":"x"}""", """{ "Text": "x", "Owner": "\u00e9" }""");
        await ForkAsync(kv, "hidden", """{"Owner":"ann","Tag":1}""", """{"Owner":"ann","Tag":2}""");

        Assert.Equal(new Document("é", "x"), await kv.GetValueAsync<Document>("same"));
        await Assert.ThrowsAsync<AkkaKvSiblingsException>(() => kv.GetValueAsync<string>("same"));
        await Assert.ThrowsAsync<AkkaKvSiblingsException>(() => kv.GetValueAsync<Document>("hidden"));

        await kv.UpdateAsync<JsonObject>("same", document => document!);
        Assert.Single((await kv.GetEntryAsync<string>("same")).Siblings);
    }

    [Fact]
    public async Task Null_sibling_should_not_hide_a_mergeable_value()
    {
        await using var kv = new InMemoryAkkaKv();
        await ForkAsync(kv, "basket", """{"Items":["fig"]}""", "null");

        Assert.Equal("fig", Assert.Single((await kv.GetValueAsync<Basket>("basket"))!.Items));
    }

    [Fact]
    public async Task Read_of_a_counter_set_or_map_should_not_ignore_a_sibling_of_another_type()
    {
        await using var kv = new InMemoryAkkaKv();
        await using (var other = kv.Partition())
        {
            await Task.WhenAll(kv.IncrementAsync("counter"), kv.AddToSetAsync("set", "a"), kv.SetFieldAsync("map", "a", 1));
            await Task.WhenAll(other.PutAsync("counter", "many"), other.IncrementAsync("set"), other.PutAsync("map", "{}"));
        }

        foreach (var read in (Func<Task>[])[() => kv.GetCounterAsync("counter"), () => kv.GetSetAsync("set"), () => kv.GetMapAsync<int>("map")])
            Assert.Equal(2, (await Assert.ThrowsAsync<AkkaKvSiblingsException>(read)).Siblings.Count);
    }

    /// <summary>Stores the values as siblings, and returns the options that add another.</summary>
    internal static async Task<AkkaKvWriteOptions> ForkAsync(IAkkaKvClient kv, string key, params string[] values)
    {
        var concurrent = new AkkaKvWriteOptions { Context = (await kv.GetEntryAsync<string>(key)).Context };
        foreach (var value in values) await kv.PutAsync(key, value, concurrent);
        return concurrent;
    }

    private sealed record Document(string Owner, string Text);
}
