using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>The subleaves of a real store match its rows, or are not used.</summary>
public sealed class SubleavesTests
{
    private static readonly LeafRange Held = new(192, 320);
    private static readonly SubleafPlan Plan = SubleafPlan.Of(LeafStore.Shape, [Held]);

    private readonly FaultInjectionFileSystem _files = new();

    [Fact]
    public async Task Subleaves_should_follow_writes_and_survive_a_crash_without_a_scan()
    {
        await using var store = LeafStore.Open(_files);
        await store.WriteAsync(Keys(0, 2_000));
        await store.DivideAsync(Plan);
        await store.WriteAsync(Keys(1_000, 2_000));
        await store.Store.FlushAsync();
        await store.WriteAsync(Keys(2_500, 1_000));
        AssertExact(store, Held, bits: 3);

        await using var recovered = LeafStore.Open(_files.AfterCrash());
        AssertExact(recovered, Held, bits: 3);
        Assert.Equal(LeafStore.Shape.Leaves, recovered.Leaves.SubleafCount);
    }

    [Fact]
    public async Task Subleaves_that_missed_a_write_should_be_discarded_and_rebuilt()
    {
        await using var store = LeafStore.Open(_files);
        await store.DivideAsync(Plan);
        store.NotesSubleaves = false;
        await store.WriteAsync(Keys(0, 300));

        var leaves = store.Rescan();
        var written = Enumerable.Range(Held.From, Held.Count).Where(leaf => leaves[leaf] != 0).ToList();
        Assert.NotEmpty(written);
        Assert.All(written, leaf => Assert.Equal([leaves[leaf]], store.Leaves.SubleavesOf(leaf)));
        await store.DivideAsync(Plan);
        AssertExact(store, Held, bits: 3);
    }

    [Fact]
    public async Task Subleaves_should_be_merged_or_freed_when_the_partitions_change()
    {
        await using var store = LeafStore.Open(_files);
        await store.WriteAsync(Keys(0, 2_000));
        await store.DivideAsync(Plan);

        var larger = new LeafRange(256, 768);
        var plan = SubleafPlan.Of(LeafStore.Shape, [larger]);
        store.Leaves.Use(plan);
        AssertExact(store, new LeafRange(256, 320), bits: 1);
        Assert.Equal(2 * 64, store.Leaves.SubleafCount);

        await store.DivideAsync(plan);
        var (from, until) = LeafStore.Shape.RowsOf(new LeafRange(300, 400));
        await store.Store.DropRangeAsync(from, until);
        await store.DivideAsync(plan);
        AssertExact(store, larger, bits: 1);
    }

    [Fact]
    public async Task Subleaves_should_include_the_writes_during_their_scan()
    {
        await using var store = LeafStore.Open(_files);
        store.Leaves.Use(Plan);
        await store.WriteAsync(Keys(0, 1_000));

        var watch = store.Leaves.Watch(block: 1)!;
        await store.WriteAsync(Keys(0, 2_000));
        var rows = store.Rescan(Plan.Bits);
        var sequence = store.Leaves.Sequence;
        await store.WriteAsync(Keys(500, 2_000));
        Assert.True(store.Leaves.TryUseSnapshot(watch, sequence));
        await store.WriteAsync(Keys(1_500, 2_000));
        for (var subleaf = watch.Leaves.From << Plan.Bits; subleaf < watch.Leaves.Until << Plan.Bits; subleaf++)
            watch.AddRow(LeafStore.Shape.Divided(Plan.Bits).StartOf(subleaf)!.Value, rows[subleaf]);

        Assert.Equal(0, store.Leaves.Correct(watch));
        AssertExact(store, new LeafRange(256, 320), bits: 3);
    }

    private static IEnumerable<string> Keys(int first, int count) => Enumerable.Range(first, count).Select(key => $"key-{key}");

    private static void AssertExact(LeafStore store, LeafRange leaves, int bits) => Assert.Equal(
        store.Rescan(bits)[(leaves.From << bits)..(leaves.Until << bits)],
        Enumerable.Range(leaves.From, leaves.Count).SelectMany(store.Leaves.SubleavesOf));
}
