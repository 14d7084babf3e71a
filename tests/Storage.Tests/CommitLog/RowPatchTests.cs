using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class RowPatchTests
{
    [Fact]
    public async Task Log_should_store_only_the_new_part_of_a_value()
    {
        await using var store = Rows.Open(new FaultInjectionFileSystem());
        await store.PutAsync("key", new string('a', 10_000));
        var before = store.Statistics.Commits.LogBytesWritten;
        var batch = new WriteBatch();
        batch.Put("key"u8, Rows.Bytes("new" + new string('a', 10_000)), [new ReusedRange(3, 0, 10_000)]);

        await store.CommitAsync(batch);

        Assert.InRange(store.Statistics.Commits.LogBytesWritten - before, 1, 100);
    }

    [Fact]
    public Task Recovery_should_restore_every_value_whatever_its_ranges_claim() => Seeded.RunAsync(20, async seed =>
    {
        var random = new Random(seed);
        var files = new FaultInjectionFileSystem(seed);
        var options = new StorageOptions { MemtableLimitBytes = 32 << 10, Sharding = seed % 2 == 0 ? new() : null };
        var model = new SortedDictionary<string, string>(StringComparer.Ordinal);
        await using var store = Rows.Open(files, options);

        var batches = Enumerable.Range(0, 40).Select(_ => NextBatch(random, model));
        foreach (var group in batches.Chunk(3))
            await Task.WhenAll(group.Select(store.CommitAsync));

        await using var recovered = Rows.Open(files.AfterCrash(), options);
        Assert.Equal(model.Select(row => (row.Key, row.Value)), recovered.ScanAll());
    });

    [Fact]
    public void Patch_should_keep_its_format_and_need_its_previous_value()
    {
        var patch = RowPatch.Create("abcd"u8, "xbcdy"u8, [new ReusedRange(1, 1, 3)]).ToArray();

        Assert.Equal("0178" + "0103" + "0179" + "0000", Convert.ToHexString(patch));
        Assert.Throws<InvalidDataException>(() => RowPatch.Apply("abc"u8, patch).Length);
    }

    private static WriteBatch NextBatch(Random random, SortedDictionary<string, string> model)
    {
        var batch = new WriteBatch();
        for (var row = random.Next(1, 5); row > 0; row--)
        {
            var key = $"key{random.Next(3)}";
            if (random.Next(10) == 0)
            {
                batch.Delete(key);
                model.Remove(key);
                continue;
            }

            var previous = model.GetValueOrDefault(key, "");
            var added = random.GetHexString(random.Next(100));
            var wrong = new ReusedRange(random.Next(-5, 50), random.Next(-5, 50), random.Next(-5, 50));
            model[key] = added + previous;
            batch.Put(Rows.Bytes(key), Rows.Bytes(model[key]), [wrong, new ReusedRange(added.Length, 0, previous.Length), wrong]);
        }

        return batch;
    }
}
