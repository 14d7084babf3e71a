using System.Text;
using AkkaKv.Storage;

internal static class StorageExample
{
    public static async Task RunAsync(string directory, TextWriter output)
    {
        await using LsmStore store = LsmStore.Open(directory, new StorageOptions(), LocalFileSystem.Instance);

        // A batch is atomic. The task completes when the batch is on disk.
        var batch = new WriteBatch();
        batch.Put("fruit/apple"u8, "red"u8);
        batch.Put("fruit/banana"u8, "yellow"u8);
        batch.Put("stone/opal"u8, "white"u8);
        await store.CommitAsync(batch);

        ReadOnlyMemory<byte>? apple = store.Get("fruit/apple"u8);
        output.WriteLine(apple is { } value ? Encoding.UTF8.GetString(value.Span) : "no apple");

        // A snapshot does not see later changes. A range excludes its end key, and an empty key means unbounded.
        using (ISnapshot snapshot = store.TakeSnapshot())
        {
            await store.DropRangeAsync("fruit/"u8.ToArray(), "fruit0"u8.ToArray());
            output.WriteLine($"{snapshot.Scan(default, default).Count()} rows then");
        }

        foreach (StorageRow row in store.Scan(default, default, ScanDirection.Backward))
            output.WriteLine($"{Encoding.UTF8.GetString(row.Key.Span)} now");

        // A checkpoint is an independent store that shares SSTables with this one through hard links.
        await store.CheckpointAsync(directory + "-copy");

        foreach (DamagedRange damaged in store.DamagedRanges())
            output.WriteLine($"{damaged.File}, offset {damaged.Offset}: fetch [{damaged.From}, {damaged.Until}) from elsewhere");
        output.WriteLine($"{store.State}, {store.Statistics.Commits.Refusals} refused");
    }
}
