using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;
using static AkkaKv.Node.Tests.IndexedFields;
using static AkkaKv.Node.Tests.IndexedStore;

namespace AkkaKv.Node.Tests;

/// <summary>Cuts the power while field indexes are declared, built, written, swept and dropped.</summary>
/// <remarks><c>AKKAKV_CRASH_POINTS</c> sets the number of runs.</remarks>
[Trait("Category", "Slow")]
public sealed class FieldIndexCrashTests
{
    private static readonly string[] AllKeys = Keys("key", 100);
    private static readonly string[] Users = Keys("user", 6);

    /// <summary>Stands for the stored ring, which survives a power loss.</summary>
    private ImmutableArray<FieldIndex> _declared = [];
    private long _lastId;

    [Fact]
    public async Task Indexes_should_match_the_rows_after_a_power_loss_at_any_call()
    {
        var start = new FaultInjectionFileSystem();
        await using (var store = Open(start)) await store.WriteAsync(ValueOf(Users[..2]), AllKeys[..60]);
        var counted = start.Copy();
        await RunWorkloadAsync(counted, new Random(0));
        await Seeded.RunAsync(Seeded.Number("AKKAKV_CRASH_POINTS") ?? 12, async seed =>
        {
            var random = new Random(seed);
            var files = start.Copy();
            _declared = [];
            // The second power loss often interrupts the recovery from the first.
            foreach (var limit in (int[])[counted.Calls, counted.Calls / 4])
            {
                var crashAt = 1 + random.Next(limit);
                files.OnCall = call => call.Number == crashAt ? IoFault.Crash : IoFault.None;
                try
                {
                    await RunWorkloadAsync(files, random);
                }
                catch (Exception e) when (e is IOException or StorageException && files.Calls >= crashAt)
                {
                    // The workload ends with the power loss.
                }

                files = files.AfterCrash();
                await using var recovered = Open(files.Copy(), fields: _declared);
                foreach (var index in _declared) recovered.Check(index);
                recovered.Check();
            }
        });
    }

    private async Task RunWorkloadAsync(FaultInjectionFileSystem files, Random random)
    {
        await using var store = Open(files, fields: _declared);
        for (var step = 0; step < 40; step++)
        {
            if (_declared.IsEmpty || random.Next(12) == 0) Redeclare(store);
            var keys = random.GetItems(AllKeys, 10);
            var value = ValueOf(random.GetItems(Users, random.Next(3)));
            await (random.Next(12) switch
            {
                < 4 => store.WriteAsync(value, keys),
                4 => store.DeleteAsync(keys),
                5 => store.PurgeAsync(keys),
                6 => store.DropAsync(random.Next(4)),
                7 => store.Store.FlushAsync(),
                8 or 9 => LoadAsync(store, value, [.. keys.Where(key => store.Store.Get(RowKeyOf(key)) is null)]),
                _ => Task.Run(store.Index.Apply),
            });
            for (var steps = random.Next(4); steps > 0; steps--) store.Index.Maintain();
        }
    }

    /// <summary>Adds an index, and drops the oldest of three.</summary>
    private void Redeclare(IndexedStore store)
    {
        _declared = [.. _declared.TakeLast(1), ByUser with { Id = ++_lastId }];
        store.Index.Declare(_declared);
    }

    private static async Task LoadAsync(IndexedStore store, Protocol.Record value, string[] keys)
    {
        using var load = store.BeginLoad(new BulkKeys { Indexes = store.Index.Declared }, value, keys);
        store.Index.Maintain();
        await store.WriteUnnotedAsync(value, keys);
    }
}
