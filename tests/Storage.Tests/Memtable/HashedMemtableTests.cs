using System.Buffers.Binary;
using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

/// <summary>Memtables that are indexed by the leading bits of their keys.</summary>
public sealed class HashedMemtableTests
{
    private static readonly Comparer<(string Key, ulong Sequence)> RowOrder = Comparer<(string Key, ulong Sequence)>.Create((left, right) =>
        string.CompareOrdinal(left.Key, right.Key) is not 0 and var order ? order : right.Sequence.CompareTo(left.Sequence));

    [Fact]
    [Trait("Category", "Slow")]
    public void Memtable_should_match_a_model() => Seeded.Run(150, seed =>
    {
        var random = new Random(seed);
        var memtable = new Memtable(1, Options(4096L << random.Next(12)));
        var keys = Enumerable.Range(0, random.Next(1, 300)).Select(_ => RandomKey(random)).ToList();
        var model = new List<(string Key, ulong Sequence)>();
        for (var batches = random.Next(20); batches > 0; batches--)
        {
            var batch = new WriteBatch();
            for (var rows = random.Next(1, 50); rows > 0; rows--)
            {
                model.Add((keys[random.Next(4) == 0 ? 0 : random.Next(keys.Count)], (ulong)model.Count + 1));
                batch.Put(model[^1].Key, $"{model.Count}");
            }

            memtable.Add(memtable.LastSequence + 1, batch, new BatchOrder());
        }

        model.Sort(RowOrder);
        Assert.Equal(model, Forward(memtable, ""));
        Assert.Equal(Enumerable.Reverse(model), Backward(memtable, ""));
        foreach (var key in keys.Concat(keys.Select(_ => RandomKey(random))))
        {
            var first = ~model.BinarySearch((key, ulong.MaxValue), RowOrder);
            Assert.Equal(model.Skip(first).Take(3), Forward(memtable, key).Take(3));
            Assert.Equal(model.Take(first).TakeLast(3).Reverse(), Backward(memtable, key).Take(3));

            var snapshot = (ulong)random.Next(2 * model.Count);
            var expected = model.Find(row => row.Key == key && row.Sequence <= snapshot).Sequence;
            Assert.Equal(expected != 0, memtable.TryGet(Rows.Bytes(key), snapshot, out var found));
            Assert.Equal(expected, found.Sequence);
        }

        Assert.False(memtable.TryGet([], ulong.MaxValue, out _));
        memtable.Release();
    });

    /// <summary>Linear searches of these buckets would take 10^10 steps.</summary>
    [Fact]
    public void Hot_key_and_common_prefix_should_not_cause_linear_searches()
    {
        const int count = 100_000;
        var memtable = new Memtable(1, Options(64 << 20));
        var (batch, random) = (new WriteBatch(), new Random(1));
        var hint = Enumerable.Repeat((byte)0xFF, 20).ToArray();
        for (var i = 0; i < count; i++)
        {
            batch.Put("a hot key"u8, []);
            BinaryPrimitives.WriteInt32BigEndian(hint.AsSpan(16), random.Next());
            batch.Put(hint, []);
        }

        memtable.Add(1, batch, new BatchOrder());

        var sequence = 1ul;
        for (var rows = new BatchRows(batch.Rows); rows.MoveNext(); sequence++)
            Assert.True(memtable.TryGet(rows.Key, sequence, out var row) && row.Sequence == sequence);
        memtable.Release();
    }

    /// <summary>Each memtable is small, so that its buckets get their first rows and their heads while they are being read.</summary>
    [Fact]
    public Task Readers_should_find_every_published_row_while_one_thread_inserts() => Seeded.RunAsync(20, async seed =>
    {
        var random = new Random(seed);
        var memtable = new Memtable(1, Options(64 << 10));
        var keys = Enumerable.Range(0, 2_000).Select(_ => RandomKey(random)).ToList();
        var published = 0;
        var inserting = Task.Run(() =>
        {
            foreach (var key in keys)
            {
                var batch = new WriteBatch();
                batch.Put(key, $"{published + 1}");
                memtable.Add((ulong)published + 1, new BatchRows(batch.Rows));
                Interlocked.Increment(ref published);
            }
        });

        do
        {
            var snapshot = Volatile.Read(ref published);
            var expected = keys.Take(snapshot).Select((key, index) => (Key: key, Sequence: (ulong)index + 1)).ToList();
            foreach (var (key, sequence) in expected)
                Assert.True(memtable.TryGet(Rows.Bytes(key), sequence, out var row) && row.Sequence == sequence);
            Assert.Equal(snapshot, Forward(memtable, "").Count(row => row.Sequence <= (ulong)snapshot));
            Assert.Equal(snapshot, Backward(memtable, "").Count(row => row.Sequence <= (ulong)snapshot));
        }
        while (!inserting.IsCompleted);

        await inserting;
        memtable.Release();
    });

    [Fact]
    public void Buckets_should_count_toward_the_size()
    {
        var memtable = new Memtable(1, Options(64 << 20));
        Assert.InRange(memtable.UsedBytes, 2 << 20, (2 << 20) + (32 << 10));
        memtable.Release();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Batched_lookup_should_match_single_lookups(bool isHashed)
    {
        var random = new Random(1);
        var keys = Enumerable.Range(0, 5 * Memtable.PrefetchKeys + 3).Select(_ => RandomKey(random)).ToList();
        await using var store = Rows.Open(new FaultInjectionFileSystem(), isHashed ? Options(1 << 20) : null);
        foreach (var key in keys.Where(_ => random.Next(3) > 0))
            await (random.Next(4) == 0 ? store.DeleteAsync(key) : store.PutAsync(key, key));

        var rows = new MemoryRow[keys.Count];
        store.TryGetFromMemory([.. keys.Select(key => (ReadOnlyMemory<byte>)Rows.Bytes(key))], rows);

        Assert.Equal(keys.Select(key => store.Get(key)), rows.Select(row => row.Lookup == MemoryLookup.Found ? Rows.Text(row.Value) : null));
    }

    private static StorageOptions Options(long limitBytes) => new() { MemtableLimitBytes = limitBytes, Sharding = new ShardingOptions() };

    /// <summary>Mostly uniform keys, some shorter than a hash, and others that crowd the first and the last bucket.</summary>
    private static string RandomKey(Random random)
    {
        var bytes = new byte[random.Next(1, 14)];
        random.NextBytes(bytes);
        return random.Next(8) switch
        {
            0 => new string('\xFF', random.Next(1, 17)),
            1 => new string('\0', random.Next(1, 10)),
            _ => "",
        } + Rows.Text(bytes);
    }

    private static IEnumerable<(string Key, ulong Sequence)> Forward(Memtable memtable, string from)
    {
        var rows = memtable.Iterate();
        for (rows.Seek(Rows.Bytes(from)); rows.IsValid; rows.MoveNext())
            yield return Current(rows);
    }

    private static IEnumerable<(string Key, ulong Sequence)> Backward(Memtable memtable, string until)
    {
        var rows = memtable.Iterate();
        for (rows.SeekBefore(Rows.Bytes(until)); rows.IsValid; rows.MovePrevious())
            yield return Current(rows);
    }

    private static (string Key, ulong Sequence) Current(RowIterator rows)
    {
        Assert.Equal($"{rows.Sequence}", Rows.Text(rows.Value.ToArray()));
        return (Rows.Text(rows.Key.ToArray()), rows.Sequence);
    }
}
