using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class ChunkPoolTests
{
    private const int MemtableBytes = 64 << 10;
    private const int ValueBytes = 1_000;

    private static readonly StorageOptions Options = new() { MemtableLimitBytes = MemtableBytes };

    private readonly ChunkPool _pool = new(MemtableBytes);

    [Fact]
    public void Memtable_should_reuse_the_memory_of_a_released_one()
    {
        Fill('a', rows: 50).Release();
        Assert.Equal(MemtableBytes, _pool.IdleBytes);

        var next = Fill('b', rows: 40);

        Assert.Equal(_pool.ChunkBytes, _pool.IdleBytes);
        Assert.Equal(Enumerable.Repeat(new string('b', ValueBytes), 40), ValuesOf(next));
        next.Release();
        _pool.Close();
    }

    [Fact]
    public void Memory_should_not_be_reused_while_a_reader_holds_the_memtable()
    {
        var held = Fill('a', rows: 50);
        held.Acquire();
        held.Release();

        Assert.Equal(0, _pool.IdleBytes);
        Fill('b', rows: 50).Release();

        Assert.Equal(Enumerable.Repeat(new string('a', ValueBytes), 50), ValuesOf(held));
        held.Release();
        _pool.Close();
    }

    [Fact]
    public void Pool_should_keep_at_most_one_memtable()
    {
        Memtable[] memtables = [Fill('a', rows: 50), Fill('b', rows: 50), Fill('c', rows: 50)];
        foreach (var memtable in memtables)
            memtable.Release();

        Assert.Equal(MemtableBytes, _pool.IdleBytes);
        _pool.Close();
    }

    [Fact]
    public void Large_rows_should_displace_idle_chunks()
    {
        Fill('a', rows: 50).Release();

        var next = new Memtable(1, Options, _pool);
        next.AddRow(1, RowKind.Put, "large"u8, new byte[MemtableBytes]);

        Assert.Equal(0, _pool.IdleBytes);
        next.Release();
        _pool.Close();
    }

    [Fact]
    public void Closed_pool_should_keep_no_memory()
    {
        var held = Fill('a', rows: 50);
        Fill('b', rows: 50).Release();

        _pool.Close();
        Assert.Equal(0, _pool.IdleBytes);

        held.Release();
        Assert.Equal(0, _pool.IdleBytes);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Snapshots_should_keep_their_rows_while_later_memtables_reuse_memory(bool hasHashedKeys)
    {
        var options = Options with { Sharding = hasHashedKeys ? new ShardingOptions() : null };
        await using var store = Rows.Open(new FaultInjectionFileSystem(), options);
        var snapshots = new List<(ISnapshot Snapshot, string Value)>();
        for (var letter = 'a'; letter <= 'l'; letter++)
        {
            var value = new string(letter, ValueBytes);
            for (var row = 0; row < 50; row++)
                await store.PutAsync($"{row:D2}", value);
            if (letter % 3 == 0)
                snapshots.Add((store.TakeSnapshot(), value));
            await store.FlushAsync();
        }

        foreach (var (snapshot, value) in snapshots)
        {
            using (snapshot)
                Assert.Equal(Enumerable.Repeat(value, 50), snapshot.Scan(default, default).Select(row => Rows.Text(row.Value)));
        }
    }

    private static List<string> ValuesOf(Memtable memtable)
    {
        var values = new List<string>();
        var rows = memtable.Iterate();
        for (rows.Seek([]); rows.IsValid; rows.MoveNext())
            values.Add(Rows.Text(rows.Value.ToArray()));
        return values;
    }

    private Memtable Fill(char letter, int rows)
    {
        var memtable = new Memtable(1, Options, _pool);
        for (var row = 1; row <= rows; row++)
            memtable.AddRow((ulong)row, RowKind.Put, Rows.Bytes($"{row:D2}"), Rows.Bytes(new string(letter, ValueBytes)));
        return memtable;
    }
}
