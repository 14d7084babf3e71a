using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Storage.Tests;

public sealed class ShardedCompactionTests(ITestOutputHelper output)
{
    private const int RowCount = HashedStore.UsualRows;

    private static readonly IEnumerable<int> AllRows = Enumerable.Range(0, RowCount);

    private static readonly StorageOptions Leveled =
        HashedStore.Sharded with { Sharding = null, LevelZeroTables = 4, LevelBaseBytes = 128 << 10 };

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Loading_and_overwriting_should_stay_within_the_write_and_space_limits()
    {
        await using var hashed = new HashedStore();
        await hashed.PutAsync(AllRows);
        var (loaded, live) = (hashed.Store.Statistics, hashed.TableBytes);
        var random = new Random(1);
        await hashed.PutAsync(AllRows.Select(_ => random.Next(RowCount)));

        var (before, largest, deepest) = (hashed.Store.Statistics, 0L, 0);
        for (var round = 0; round < 16; round++)
        {
            await hashed.PutAsync(Enumerable.Range(0, RowCount / 8).Select(_ => random.Next(RowCount)).Skip(round % 3 * 250));
            largest = Math.Max(largest, hashed.TableBytes);
            deepest = Math.Max(deepest, hashed.Store.Versions.Current.Levels.Runs.Length);
        }

        var steady = Amplification(before, hashed.Store.Statistics);
        output.WriteLine($"load {loaded.WriteAmplification:F2}, overwrite {steady:F2}, space {(double)largest / live:F2}, runs {deepest}");
        Assert.InRange(loaded.WriteAmplification, 2, 4.5);
        Assert.InRange(steady, 2, 4.5);
        Assert.InRange(largest, live, 1.5 * live);
        Assert.InRange(deepest, 1, 24);

        hashed.Pass(TimeSpan.FromMinutes(1));
        Assert.InRange(hashed.TableBytes, 0.9 * live, 1.25 * live);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Store_with_many_tables_should_install_merges_together_and_still_limit_its_garbage()
    {
        await using var hashed = new HashedStore(HashedStore.Sharded with { Sharding = HashedStore.Sharded.Sharding! with { TablesPerStep = 8 } });
        var edits = 0;
        hashed.Files.OnCall = call =>
        {
            if (call.Operation == IoOperation.Append && call.Path.EndsWith(".manifest", StringComparison.Ordinal))
                Interlocked.Increment(ref edits);
            return IoFault.None;
        };
        await hashed.PutAsync(AllRows, expiresAt: 1);
        var live = hashed.TableBytes;
        Assert.InRange(edits - (RowCount / HashedStore.RowsPerFlush), 1, hashed.Store.Statistics.Compaction.Merges - 8);

        var random = new Random(1);
        for (var round = 0; round < 12; round++)
        {
            await hashed.PutAsync(Enumerable.Range(0, RowCount / 8).Select(_ => random.Next(RowCount)), expiresAt: 1);
            Assert.InRange(hashed.TableBytes, live, 1.8 * live);
        }

        hashed.Pass(TimeSpan.FromMinutes(1));
        Assert.InRange(hashed.TableBytes, 0.9 * live, 1.25 * live);
        hashed.ExpiredBefore = 2;
        hashed.Pass(IdleWatcher.Interval);
        Assert.InRange(hashed.TableBytes, 0, 0.25 * live);
    }

    [Fact]
    public async Task Small_shards_with_garbage_should_share_a_manifest_edit()
    {
        await using var hashed = new HashedStore(HashedStore.Sharded with { TableTargetBytes = 1 << 20 });
        await hashed.PutAsync(Enumerable.Range(0, 16 * HashedStore.RowsPerFlush), expiresAt: 1);
        var live = hashed.TableBytes;
        var mergesBefore = hashed.Store.Statistics.Compaction.Merges;
        var edits = 0;
        hashed.Files.OnCall = call =>
        {
            if (call.Operation == IoOperation.Append && call.Path.EndsWith(".manifest", StringComparison.Ordinal))
                Interlocked.Increment(ref edits);
            return IoFault.None;
        };

        hashed.ExpiredBefore = 2;
        hashed.Pass(IdleWatcher.Interval);

        var merges = hashed.Store.Statistics.Compaction.Merges - mergesBefore;
        Assert.InRange(edits, 1, merges / 4);
        Assert.InRange(hashed.TableBytes, 0, live / 2);
        Assert.Equal(16 * HashedStore.RowsPerFlush, hashed.Store.Scan(default, default).Count());
    }

    [Fact]
    public async Task Dropping_partitions_should_delete_their_files_and_rewrite_only_recent_flushes()
    {
        await using var hashed = new HashedStore();
        await hashed.PutAsync(Enumerable.Range(0, RowCount + 750));
        var (before, written) = (hashed.TableBytes, hashed.Store.Statistics.Compaction.BytesWritten);

        for (var partition = 0; partition < HashedStore.Partitions; partition += 4)
            await hashed.Store.DropRangeAsync(HashedStore.StartOf(partition), HashedStore.StartOf(partition + 1));
        Assert.InRange(hashed.TableBytes, 0.7 * before, 0.8 * before);
        hashed.Pass(TimeSpan.FromMinutes(1));

        Assert.Equal(0, hashed.Store.Statistics.Tables.PendingRangeDrops);
        Assert.InRange(hashed.Store.Statistics.Compaction.BytesWritten - written, 1, before / 20);
    }

    [Fact]
    public async Task Tombstones_should_free_the_deleted_values_without_further_writes()
    {
        await using var hashed = new HashedStore(HashedStore.Sharded with { MemtableLimitBytes = 16 << 20 });
        await hashed.PutAsync(AllRows);
        var before = hashed.TableBytes;

        await hashed.MarkDeletedAsync(AllRows.Where(row => row % 10 != 0));
        var estimate = hashed.Store.EstimateSpace([], []);
        Assert.InRange(estimate.LiveRows, 0.05 * RowCount, 0.15 * RowCount);
        Assert.InRange(estimate.TombstoneRows, 0.85 * RowCount, 0.95 * RowCount);
        Assert.InRange(estimate.ReclaimableBytes, 0.85 * before, 0.95 * before);

        hashed.Pass(TimeSpan.FromMinutes(2));
        hashed.WaitUntil(statistics => statistics.Tables.BytesPerLevel.Sum() <= before / 4);
        Assert.Equal(RowCount / 10, hashed.Store.Scan(default, default).Count(row => !row.Value.IsEmpty));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Expired_values_should_be_freed_once_the_classifier_allows_it()
    {
        await using var hashed = new HashedStore();
        await hashed.PutAsync(AllRows.Take(RowCount / 10));
        await hashed.PutAsync(AllRows.Skip(RowCount / 10), expiresAt: 5);
        var before = hashed.TableBytes;

        hashed.ExpiredBefore = 4;
        hashed.Pass(TimeSpan.FromMinutes(1));
        Assert.Equal(before, hashed.TableBytes);

        hashed.ExpiredBefore = 5;
        hashed.Pass(IdleWatcher.Interval);
        Assert.InRange(hashed.TableBytes, before / 10, before / 4);
        Assert.InRange(hashed.Store.EstimateSpace([], []).ExpiredRows, 0.85 * RowCount, 0.95 * RowCount);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Leveled_store_should_be_converted_in_small_steps()
    {
        await using var hashed = new HashedStore(Leveled);
        await hashed.PutAsync(AllRows);
        var rows = hashed.Store.ScanAll();

        await hashed.ReopenAsync(HashedStore.Sharded);
        hashed.Settle();

        Assert.Equal(rows, hashed.Store.ScanAll());
        Assert.All(hashed.Tables, table => Assert.NotNull(table.Properties.Summary));
        var aligned = hashed.Tables.Where(table => Shard.BitsOf(PrefixRange.Of(table)) >= 4).Sum(table => table.FileBytes);
        Assert.InRange(aligned, 0.8 * hashed.TableBytes, hashed.TableBytes);

        var live = hashed.TableBytes;
        await hashed.PutAsync(AllRows);
        Assert.InRange(hashed.TableBytes, 0.9 * live, 1.55 * live);
    }

    [Fact]
    public async Task Manual_compaction_should_leave_one_exact_run()
    {
        await using var hashed = new HashedStore();
        await hashed.PutAsync(AllRows.Concat(AllRows.Take(RowCount / 5)));

        await hashed.Store.CompactAsync();

        Assert.Single(hashed.Store.Versions.Current.Levels.Runs);
        Assert.Equal(new SpaceEstimate { LiveRows = RowCount, TableBytes = hashed.TableBytes }, hashed.Store.EstimateSpace([], []));
        Assert.InRange(hashed.Store.EstimateSpace(HashedStore.StartOf(3), HashedStore.StartOf(4)).LiveRows, 900, 1_100);
    }

    /// <summary>Narrow and wide flushes interleave, so that merges must respect the tables that they leave behind.</summary>
    [Fact]
    [Soak("storage")]
    public async Task Store_should_match_its_model_under_skewed_writes_drops_and_changes_of_strategy()
    {
        for (var seed = Settings.Seed; seed < Settings.Seed + Settings.CrashPoints / 200; seed++)
        {
            try
            {
                await RunModelAsync(new Random(seed));
            }
            catch (Exception failure)
            {
                throw new InvalidOperationException($"AKKAKV_SEED={seed}", failure);
            }
        }
    }

    private static async Task RunModelAsync(Random random)
    {
        var sharded = HashedStore.Sharded with
        {
            TableTargetBytes = 1 << 10,
            BlockBytes = 256,
            LevelZeroTables = random.Next(2, 6),
            Sharding = new ShardingOptions { Partitions = 8, MinimumTableBytes = random.Next(100, 3_000), GarbageLimit = random.Next(1, 9) / 4.0 },
        };
        sharded = sharded with { Sharding = sharded.Sharding with { TablesPerStep = 1 << random.Next(9) } };
        var leveled = sharded with { Sharding = null, LevelBaseBytes = 1 << 10, LevelMultiplier = 2 };
        await using var hashed = new HashedStore(random.Next(2) == 0 ? sharded : leveled);
        var keys = Enumerable.Range(0, 400).Select(row => Rows.Text(HashedStore.KeyOf(row))).Order(StringComparer.Ordinal).ToArray();
        var model = new SortedDictionary<string, string>(StringComparer.Ordinal);
        for (var step = 0; step < 80; step++)
        {
            var width = Math.Max(1, keys.Length >> Math.Max(0, random.Next(-3, 7)));
            var range = keys.AsMemory(random.Next(keys.Length - width + 1), width).ToArray();
            switch (random.Next(24))
            {
                case 0:
                    await hashed.ReopenAsync(random.Next(4) == 0 ? leveled : sharded);
                    break;
                case 1:
                    await hashed.Store.DropRangeAsync(Rows.Bytes(range[0]), Rows.Bytes(range[width / 2]));
                    Array.ForEach(range[..(width / 2)], key => model.Remove(key));
                    break;
                case 2:
                    hashed.Pass(TimeSpan.FromSeconds(40));
                    break;
                case 3 when random.Next(3) == 0:
                    await hashed.Store.CompactAsync();
                    break;
                default:
                    var batch = new WriteBatch();
                    foreach (var key in random.GetItems(range, random.Next(1, 80)))
                    {
                        if (random.Next(4) > 0)
                            batch.Put(key, model[key] = $"\0{step}".PadRight(random.Next(100), '.'));
                        else if (model.Remove(key) || batch.Count == 0)
                            batch.Delete(key);
                    }

                    await hashed.Store.CommitAsync(batch);
                    await hashed.Store.FlushAsync();
                    break;
            }

            if (random.Next(3) > 0)
                hashed.Settle();
            Assert.Equal(keys.Select(key => model.GetValueOrDefault(key)), keys.Select(hashed.Store.Get));
        }

        Assert.Equal(model.Select(row => (row.Key, row.Value)), hashed.Store.ScanAll());
        await hashed.DisposeAsync();
        Assert.Empty(StoreVerifier.Verify(Rows.Directory, hashed.Files).Faults);
    }

    private static double Amplification(StorageStatistics before, StorageStatistics after) =>
        (after.WriteAmplification * after.Commits.LogBytesWritten - before.WriteAmplification * before.Commits.LogBytesWritten)
        / (after.Commits.LogBytesWritten - before.Commits.LogBytesWritten);
}
