using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

/// <summary>Checks the shortcuts for large stores on random manifest entries, whose files are never read.</summary>
public sealed class ManyTablesTests
{
    private readonly FaultInjectionFileSystem _files = new();
    private readonly TableCache _cache = new(StorageCache.For(new StorageOptions()));
    private ulong _lastNumber;

    [Fact]
    public void Edited_version_should_offer_the_tables_of_every_key_from_newest_to_oldest() => Seeded.Run(20, seed =>
    {
        var random = new Random(seed);
        var live = NewTables(random, 100);
        var version = new StoreVersion(live.Select(table => (0, table)), new RangeDrops([]));
        var sharedRuns = 0;
        for (var edit = 0; edit < 30; edit++)
        {
            var removed = live.Where(_ => random.Next(60) == 0).ToHashSet();
            var added = NewTables(random, random.Next(4));
            var next = version.With(removed, [.. added.Select(table => (0, table))], version.Drops);
            sharedRuns += next.Runs.Intersect(version.Runs).Count();
            version = next;
            live = [.. live.Except(removed).Concat(added).OrderByDescending(table => table.Info.LargestSequence)];

            Assert.Equal(live, version.Tables);
            Assert.Equal(live.Sum(table => table.Info.FileBytes), version.BytesPerLevel[0]);
            Assert.All(removed, table => Assert.Null(version.Find(table.Info)));
            foreach (var key in live.Select(table => table.Info.SmallestKey))
            {
                var found = version.Runs.Select(run => run.Find(key.Span)).OfType<Table>();
                Assert.True(live.Where(table => table.Info.Covers(key.Span)).SequenceEqual(found), $"edit {edit}, key {key.Span[0]}");
            }
        }

        Assert.NotEqual(0, sharedRuns);
    });

    [Fact]
    public void Search_for_stacks_should_find_those_that_each_shard_has_by_itself() => Seeded.Run(50, seed =>
    {
        var random = new Random(seed);
        var tables = NewTables(random, random.Next(1, 60))
            .Select(table => new ShardedTable(seed % 2 == 0 && random.Next(8) == 0 ? 6 : 0, table.Info))
            .OrderBy(table => table.Age)
            .ToList();
        var expected = tables.Select(table => Shard.Of(table.Info.SmallestKey.Span, table.Bits)).Distinct()
            .SelectMany(shard => ShardStack.OwnedBy(shard, tables, IsPinned))
            .ToList();

        Assert.Equal(Describe(expected), Describe(ShardStack.Of(tables, IsPinned)));
        Assert.Equal(
            Describe(expected.Where(stack => stack.Runs.Length > 1)),
            Describe(ShardStack.Of(tables, IsPinned, needsSeveralRuns: true).Where(stack => stack.Runs.Length > 1)));

        static bool IsPinned(TableInfo table) => table.FileBytes % 20 == 0;
    });

    private static IEnumerable<string> Describe(IEnumerable<ShardStack> stacks) => stacks
        .Select(stack => $"{stack.Shard.Range} {stack.HasOlderTables} {string.Join(' ', stack.Tables.Select(table => table.Info.Number))}")
        .Order(StringComparer.Ordinal);

    private List<Table> NewTables(Random random, int count) => [.. Enumerable.Range(0, count).Select(_ => NewTable(random))];

    private Table NewTable(Random random)
    {
        var first = random.Next(256);
        var info = new TableInfo
        {
            Number = ++_lastNumber,
            FileBytes = random.Next(1, 1_000),
            SmallestSequence = 0,
            LargestSequence = (ulong)random.Next(30),
            SmallestKey = new[] { (byte)first },
            LargestKey = new[] { (byte)Math.Min(255, first + random.Next(1 << random.Next(8))) },
        };
        return Table.OpenLazily(_files, Rows.Directory, info, _cache);
    }
}
