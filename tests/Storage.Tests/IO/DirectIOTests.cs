using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

/// <summary>Uses real files. The results must be the same whether or not the file system supports direct I/O.</summary>
public sealed class DirectIOTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("akkakv-").FullName;
    private IFileSystem _files = LocalFileSystem.Instance;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData(0, 8_192, 8_192)]
    [InlineData(8_192, 8_192, 1_808)]
    [InlineData(12_288, 4_096, 0)]
    public void Aligned_read_should_be_short_only_at_the_end_of_the_file(int offset, int length, int expected)
    {
        var content = new byte[10_000];
        new Random(1).NextBytes(content);
        var path = Path.Combine(_directory, "file");
        File.WriteAllBytes(path, content);
        using var file = _files.OpenRead(path);
        var buffer = AlignedBuffer.Rent(length).Bytes[..length];

        var read = file.ReadOnce(offset, buffer);

        Assert.Equal(expected, read);
        Assert.Equal(content.Skip(offset).Take(length), buffer[..read]);
    }

    [Theory]
    [InlineData(100, 10)]
    [InlineData(100, 20_000)]
    [InlineData(5_000, 500)]
    [InlineData(700_000, 8)]
    public void Table_should_have_the_same_bytes_and_rows_with_direct_IO(int valueBytes, int count)
    {
        var values = Values(valueBytes, count);
        var cached = WriteTable(number: 1, values, bypassesCache: false);
        var direct = WriteTable(number: 2, values, bypassesCache: true);

        Assert.True(File.ReadAllBytes(PathOf(cached)).AsSpan().SequenceEqual(File.ReadAllBytes(PathOf(direct))));
        Assert.Equal(values, ReadDirect(direct));
    }

    [Fact]
    public void Direct_read_should_detect_a_corrupt_block()
    {
        var info = WriteTable(number: 1, Values(5_000, 500), bypassesCache: true);
        var bytes = File.ReadAllBytes(PathOf(info));
        bytes[bytes.Length / 2] ^= 1;
        File.WriteAllBytes(PathOf(info), bytes);

        Assert.Throws<CorruptionException>(() => ReadDirect(info));
    }

    [Fact]
    public async Task Store_that_exceeds_its_memory_should_keep_its_rows_through_compactions_and_a_restart()
    {
        var options = HashedStore.Sharded with { MemtableLimitBytes = 64 << 10, TableTargetBytes = 1 << 20, Cache = new StorageCache(64 << 10) };
        var values = Values(5_000, 900);
        await using (var store = LsmStore.Open(_directory, options, _files))
        {
            foreach (var rows in values.Index().Chunk(100))
            {
                var batch = new WriteBatch();
                foreach (var (index, value) in rows)
                    batch.Put(HashedStore.KeyOf(index % 600), Rows.Bytes(value));
                await store.CommitAsync(batch);
            }

            await store.CompactAsync();
        }

        await using var reopened = LsmStore.Open(_directory, options, _files);
        Assert.All(values.Index().Skip(300), row => Assert.Equal(row.Item, Rows.Text(reopened.Get(HashedStore.KeyOf(row.Index % 600))!.Value)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Direct_read_should_check_the_page_cache_once_per_table(bool isCached)
    {
        var checks = 0;
        var files = new FaultInjectionFileSystem();
        files.CreateDirectory(_directory);
        _files = files;
        var values = Values(5_000, 500);
        var info = WriteTable(number: 1, values, bypassesCache: false);
        files.IsInPageCache = _ =>
        {
            checks++;
            return isCached;
        };

        Assert.Equal(values, ReadDirect(info));
        Assert.Equal(1, checks);
    }

    [Fact]
    public void Buffer_should_not_be_returned_twice()
    {
        // Not pooled, so no other test can rent it in between.
        var buffer = AlignedBuffer.Rent(AlignedBuffer.PooledBytes + 1);
        buffer.Return();

        Assert.Throws<InvalidOperationException>(buffer.Return);
    }

    private static List<string> Values(int largestBytes, int count)
    {
        var random = new Random(1);
        var values = new List<string>();
        while (values.Count < count)
        {
            var value = new byte[random.Next(largestBytes / 2, largestBytes)];
            random.NextBytes(value);
            values.Add(Rows.Text(value));
        }

        return values;
    }

    private string PathOf(TableInfo table) => Path.Combine(_directory, FileNames.Of(FileKind.Table, table.Number));

    private TableInfo WriteTable(ulong number, List<string> values, bool bypassesCache)
    {
        using var writer = new TableWriter(_files, _directory, number, 1, new StorageOptions { BypassesPageCache = bypassesCache });
        foreach (var (index, value) in values.Index())
            writer.Add(Rows.Bytes($"{index:D6}"), sequence: 1, RowKind.Put, Rows.Bytes(value));
        return writer.Finish();
    }

    private List<string> ReadDirect(TableInfo info)
    {
        var table = Table.Open(_files, _directory, info, new TableCache(StorageCache.For(new StorageOptions())));
        try
        {
            var values = new List<string>();
            var rows = table.Iterate(access: BlockAccess.Direct);
            for (rows.Seek([]); rows.IsValid; rows.MoveNext())
                values.Add(Rows.Text(rows.Value.ToArray()));
            return values;
        }
        finally
        {
            table.Release();
        }
    }
}
