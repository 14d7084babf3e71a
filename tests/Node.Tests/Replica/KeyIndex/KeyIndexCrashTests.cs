using System.Globalization;
using AkkaKv.Storage;
using AkkaKv.Testing;
using static AkkaKv.Node.Tests.IndexedStore;

namespace AkkaKv.Node.Tests;

/// <summary>Interrupts a workload at an I/O call, and checks that the key index still covers the rows.</summary>
/// <remarks>
/// The workload starts from the store of an older release, so it includes the build. <c>AKKAKV_CRASH_POINTS</c> sets the number of runs.
/// </remarks>
[Trait("Category", "Slow")]
public sealed class KeyIndexCrashTests
{
    private static readonly string[] AllKeys = Keys("key", 150);

    private static int Runs =>
        int.TryParse(Environment.GetEnvironmentVariable("AKKAKV_CRASH_POINTS"), CultureInfo.InvariantCulture, out var runs) ? runs : 40;

    [Fact]
    [Soak("storage")]
    public async Task Index_should_match_the_rows_after_a_power_loss_at_any_call()
    {
        var (start, calls) = await PrepareAsync();
        await Seeded.RunAsync(Runs, async seed =>
        {
            var random = new Random(seed);
            var files = start.Copy();
            // The second power loss often interrupts the recovery from the first.
            foreach (var limit in (int[])[calls, calls / 4])
            {
                var crashAt = 1 + random.Next(limit);
                files.OnCall = call => call.Number == crashAt ? IoFault.Crash : IoFault.None;
                try
                {
                    await using var store = Open(files);
                    await RunWorkloadAsync(store, random);
                }
                catch (Exception e) when (e is IOException or StorageException && files.Calls >= crashAt)
                {
                    // The workload ends with the power loss.
                }

                files = files.AfterCrash();
                await using var recovered = Open(files.Copy());
                recovered.Check();
            }
        });
    }

    [Fact]
    public async Task Failed_calls_of_the_index_should_neither_stop_the_store_nor_lose_keys()
    {
        var (start, _) = await PrepareAsync();
        await Seeded.RunAsync(Runs / 4, async seed =>
        {
            var files = start.Copy();
            var period = 7 + (seed % 60);
            files.OnCall = call =>
                call.Number % period == 0 && call.Path.StartsWith(IndexDirectory, StringComparison.Ordinal) ? IoFault.Fail : IoFault.None;
            await using (var store = Open(files, backlogLimitBytes: 500))
            {
                await RunWorkloadAsync(store, new Random(seed));
                Assert.True(store.Store.State.AcceptsCommits);
                files = files.AfterCrash();
            }

            // A drop that the index failed to record may leave extra entries.
            await using var recovered = Open(files);
            recovered.Settle();
            Assert.Empty(recovered.Live().Except(recovered.Listed()!));
        });
    }

    /// <summary>Returns the older release's store, and the number of calls that a workload makes on it.</summary>
    private static async Task<(FaultInjectionFileSystem Start, int Calls)> PrepareAsync()
    {
        var start = new FaultInjectionFileSystem();
        await WriteAsOlderReleaseAsync(start, AllKeys[..80]);
        var files = start.Copy();
        await using (var store = Open(files)) await RunWorkloadAsync(store, new Random(0));
        return (start, files.Calls);
    }

    private static async Task RunWorkloadAsync(IndexedStore store, Random random)
    {
        for (var step = 0; step < 30; step++)
        {
            await (random.Next(12) switch
            {
                < 3 => store.PutAsync(Some()),
                3 or 4 => store.DeleteAsync(Some()),
                5 => store.PurgeAsync(Some()),
                6 => store.DropAsync(random.Next(4)),
                7 => store.Store.FlushAsync(),
                8 or 9 => LoadAsync(Some()),
                _ => Task.Run(store.Index.Apply),
            });
            if (random.Next(2) == 0) store.Index.Maintain();
            if (random.Next(5) == 0 && TryList() is { } listed) Assert.Empty(store.Live().Except(listed));
        }

        string[] Some() => random.GetItems(AllKeys, 12);

        string[]? TryList()
        {
            try
            {
                return store.Listed();
            }
            catch (IOException)
            {
                return null;
            }
        }

        async Task LoadAsync(string[] keys)
        {
            IDisposable load;
            try
            {
                load = store.BeginLoad(keys);
            }
            catch (IOException)
            {
                return;
            }

            using (load)
            {
                await store.PurgeAsync(keys[..3]);
                if (random.Next(2) == 0) store.Index.Apply();
                store.Index.Maintain();
                await store.IngestAsync(keys);
            }
        }
    }
}
