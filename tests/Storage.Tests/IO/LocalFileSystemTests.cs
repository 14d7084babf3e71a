namespace AkkaKv.Storage.Tests;

public sealed class LocalFileSystemTests : IDisposable
{
    private readonly string _directory = Path.Combine(Path.GetTempPath(), $"akkakv-{Guid.NewGuid():N}");
    private readonly LocalFileSystem _files = LocalFileSystem.Instance;

    public void Dispose()
    {
        if (Directory.Exists(_directory))
            Directory.Delete(_directory, recursive: true);
    }

    /// <summary>Whether a cached read succeeds depends on the OS and the file system, so only its result can be checked.</summary>
    [Fact]
    public void Cached_read_should_fill_the_whole_buffer_or_fail()
    {
        _files.CreateDirectory(_directory);
        var path = Path.Combine(_directory, "file");
        File.WriteAllBytes(path, "hello, world"u8);
        using var reader = _files.OpenRead(path);
        var buffer = new byte[5];

        if (reader.TryReadCached(7, buffer))
            Assert.Equal("world", Rows.Text(buffer));
        Assert.False(reader.TryReadCached(8, buffer));
        Assert.False(reader.TryReadCached(100, buffer));
    }

    [Theory]
    [InlineData(0, "hello")]
    [InlineData(9, "rld")]
    [InlineData(100, "")]
    public void Read_without_caching_should_be_short_only_at_the_end_of_the_file(int offset, string expected)
    {
        _files.CreateDirectory(_directory);
        var path = Path.Combine(_directory, "file");
        File.WriteAllBytes(path, "hello, world"u8);
        using var reader = _files.OpenRead(path);
        var buffer = new byte[5];

        Assert.Equal(expected, Rows.Text(buffer.AsMemory(0, reader.ReadOnce(offset, buffer))));
    }

    [Theory]
    [InlineData(1, PosixRead.Unsupported)] // EPERM
    [InlineData(38, PosixRead.Unsupported)] // ENOSYS
    [InlineData(95, PosixRead.Unsupported)] // EOPNOTSUPP
    [InlineData(11, 0)] // EAGAIN
    [InlineData(4, 0)] // EINTR
    [InlineData(5, 0)] // EIO
    public void Only_permanent_errors_should_disable_cached_reads(int error, int result) => Assert.Equal(result, PosixRead.ResultOf(error));

    [Fact]
    public void File_should_be_read_back_as_appended()
    {
        _files.CreateDirectory(Path.Combine(_directory, "a", "b"));
        var path = Path.Combine(_directory, "a", "b", "file");
        using (var file = _files.Create(path))
        {
            file.Append("hello, "u8);
            file.Append("world"u8);
            file.Sync();
            Assert.Equal(12, file.Length);
        }

        _files.SyncDirectory(Path.GetDirectoryName(path)!);
        using var reader = _files.OpenRead(path);
        var buffer = new byte[20];
        Assert.Equal(12, reader.Length);
        Assert.Equal(5, reader.Read(7, buffer));
        Assert.Equal("world"u8, buffer.AsSpan(0, 5));
    }

    [Fact]
    public void File_should_support_overwriting_preallocation_and_truncation()
    {
        _files.CreateDirectory(_directory);
        var path = Path.Combine(_directory, "file");
        using (var file = _files.Create(path))
            file.Append("old bytes"u8);

        using (var file = _files.Reuse(path))
        {
            file.Append("new"u8);
            Assert.Equal(3, file.Length);
            file.Sync();
            Assert.Equal("new bytes"u8, _files.ReadAll(path));

            Assert.True(file.Allocate(5), "the file is longer");
            var isAllocated = file.Allocate(1 << 20);
            file.Sync();
            Assert.Equal(isAllocated ? 1 << 20 : 9, _files.ReadAll(path).Length);
            Assert.Equal("new bytes"u8, _files.ReadAll(path).AsSpan(0, 9));

            file.Truncate();
            Assert.Equal("new"u8, _files.ReadAll(path));
        }

        Assert.ThrowsAny<IOException>(() => _files.Reuse(Path.Combine(_directory, "missing")));
    }

    /// <summary>The appends end inside blocks and at their boundaries, and outgrow both the write buffer and the preallocated space.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Direct_appends_should_keep_earlier_bytes_and_pad_only_with_zeros(bool isRecycled)
    {
        _files.CreateDirectory(_directory);
        var path = Path.Combine(_directory, "file");
        int[] sizes = [40, 1, 4_055, 4_096, 5_000, 0, 33_000, 190, 8_000, 700_000, 17, (4 << 20) + 5, 3, 4_096];
        var content = new byte[sizes.Sum()];
        new Random(1).NextBytes(content);
        if (isRecycled)
            File.WriteAllBytes(path, Enumerable.Repeat((byte)7, 100_000).ToArray());

        using var file = isRecycled ? _files.Reuse(path) : _files.Create(path);
        if (file.Allocate(800_001))
            ((IDirectWrites)file).BypassCache();
        foreach (var size in sizes)
        {
            file.Append(content.AsSpan((int)file.Length, size));
            var (found, length) = (_files.ReadAll(path), (int)file.Length);
            Assert.True(found.AsSpan(0, length).SequenceEqual(content.AsSpan(0, length)), $"The first {length} bytes differ.");
            Assert.False(found.AsSpan(length).ContainsAnyExcept((byte)0, (byte)(isRecycled ? 7 : 0)));
            Assert.InRange(found.Length, length, Math.Max(800_001, length + 4_095));
        }

        file.Truncate();
        file.Sync();
        Assert.True(content.AsSpan().SequenceEqual(_files.ReadAll(path)));
    }

    [Fact]
    public void Failed_preallocation_should_leave_the_file_unchanged()
    {
        _files.CreateDirectory(_directory);
        var path = Path.Combine(_directory, "file");
        using var file = _files.Create(path);
        file.Append("content"u8);

        Assert.False(file.Allocate(1L << 50));

        Assert.Equal("content"u8, _files.ReadAll(path));
    }

    [Fact]
    public void Hard_links_should_be_counted_where_supported()
    {
        _files.CreateDirectory(_directory);
        string one = Path.Combine(_directory, "one"), two = Path.Combine(_directory, "two");
        _files.Create(one).Dispose();
        Assert.Equal(OperatingSystem.IsLinux(), _files.HasOneName(one));

        _files.Link(one, two);
        Assert.False(_files.HasOneName(one));
        _files.Delete(two);
        Assert.Equal(OperatingSystem.IsLinux(), _files.HasOneName(one));
        Assert.False(_files.HasOneName(two));
    }

    [Fact]
    public void Names_should_follow_creations_renames_and_deletions()
    {
        _files.CreateDirectory(_directory);
        string one = Path.Combine(_directory, "one"), two = Path.Combine(_directory, "two");
        Assert.Empty(_files.ListFiles(Path.Combine(_directory, "missing")));
        _files.Create(one).Dispose();
        _files.Create(two).Dispose();

        Assert.Throws<IOException>(() => _files.Create(one));
        Assert.Throws<FileNotFoundException>(() => _files.OpenRead(Path.Combine(_directory, "three")));
        _files.Rename(one, two);
        Assert.Equal(["two"], _files.ListFiles(_directory));
        _files.Delete(two);
        _files.Delete(two);
        Assert.False(_files.FileExists(two));
    }

    [Fact]
    public void Lock_should_be_exclusive()
    {
        _files.CreateDirectory(_directory);
        var path = Path.Combine(_directory, "LOCK");
        using (_files.Lock(path))
            Assert.Throws<IOException>(() => _files.Lock(path));
        _files.Lock(path).Dispose();
    }

    [Fact]
    public void Errors_should_surface_as_io_exceptions()
    {
        Assert.ThrowsAny<IOException>(() => _files.SyncDirectory(Path.Combine(_directory, "missing")));
        Assert.ThrowsAny<IOException>(() => _files.Create(Path.Combine(_directory, "missing", "file")));
        Assert.ThrowsAny<IOException>(() => _files.OpenRead("/"));
    }

    [Fact]
    public async Task Store_should_work_on_a_real_disk()
    {
        var options = new StorageOptions { MemtableLimitBytes = 64 << 10 };
        await using (var store = LsmStore.Open(_directory, options, _files))
        {
            var commits = Enumerable.Range(0, 5_000).Select(i => store.PutAsync($"key-{i:D5}", $"value of {i}"));
            await Task.WhenAll(commits);
        }

        await using var again = LsmStore.Open(_directory, options, _files);
        Assert.Equal(Enumerable.Range(0, 5_000).Select(i => ($"key-{i:D5}", $"value of {i}")), again.ScanAll());
        Assert.Equal("value of 4711", again.Get("key-04711"));
    }
}
