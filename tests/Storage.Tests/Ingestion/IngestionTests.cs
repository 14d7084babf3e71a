using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class IngestionTests : IAsyncLifetime
{
    private static readonly StorageOptions Options = new() { Sharding = new ShardingOptions(), CommitLogSpaceBytes = 16 << 10, BlockBytes = 256 };

    private readonly FaultInjectionFileSystem _files = new();
    private readonly LsmStore _store;

    public IngestionTests() => _store = Rows.Open(_files, Options);

    private IEnumerable<string> TableFiles => _files.ListFiles(Rows.Directory).Where(name => name.EndsWith(".sst", StringComparison.Ordinal));

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _store.DisposeAsync();

    [Fact]
    public async Task Ingested_rows_should_bypass_the_log_and_survive_a_crash()
    {
        using var ingestion = Prepare("a", "b");
        Assert.Empty(_store.ScanAll());
        await ingestion.CommitAsync();
        Assert.Equal(0, _store.Statistics.Commits.LogBytesWritten);

        await using var recovered = Rows.Open(_files.AfterCrash(), Options);
        Assert.Equal([("a", "ingested"), ("b", "ingested")], recovered.ScanAll());
    }

    [Fact]
    public async Task Keys_with_any_entry_should_be_left_out()
    {
        await _store.PutAsync("a", "local");
        await _store.PutAsync("b", "ingested");
        await _store.FlushAsync();
        await _store.DeleteAsync("c");

        using var ingestion = _store.TryBeginIngestion([], [])!;
        Assert.Equal(
            [IngestionOutcome.Conflict, IngestionOutcome.Unchanged, IngestionOutcome.Conflict, IngestionOutcome.Added],
            "abcd".Select(key => ingestion.Add([(byte)key], "ingested"u8)));
        ingestion.Finish();
        await ingestion.CommitAsync();
        Assert.Equal([("a", "local"), ("b", "ingested"), ("d", "ingested")], _store.ScanAll());
    }

    [Fact]
    public async Task Concurrent_write_should_win_and_be_reported_even_after_a_compaction()
    {
        using var ingestion = Prepare("a", "b", "d");
        await _store.PutAsync("b", "first");
        await _store.PutAsync("b", "second");
        await _store.PutAsync("c", "other");
        await _store.CompactAsync();
        await ingestion.CommitAsync();
        await _store.PutAsync("d", "later");

        Assert.Equal([("b", "ingested")], ingestion.ReadShadowedRows().Select(row => (Rows.Text(row.Key), Rows.Text(row.Value))));
        Assert.Equal("second", _store.Get("b"));
        await _store.CompactAsync();
        Assert.Equal([("a", "ingested"), ("b", "second"), ("c", "other"), ("d", "later")], _store.ScanAll());
    }

    [Theory]
    [InlineData("deleted")]
    [InlineData("dropped")]
    [InlineData("another table")]
    public async Task Conflict_should_fail_only_the_ingestion(string cause)
    {
        using (var ingestion = Prepare("a", "b"))
        {
            using var other = Prepare("b");
            await (cause switch
            {
                "deleted" => _store.DeleteAsync("b"),
                "dropped" => _store.DropRangeAsync(Rows.Bytes("b"), default),
                _ => other.CommitAsync(),
            });
            Assert.Contains(cause, (await Assert.ThrowsAsync<IngestionConflictException>(ingestion.CommitAsync)).Message);
        }

        Assert.Null(_store.Get("a"));
        Assert.Equal(cause == "another table" ? 1 : 0, TableFiles.Count());
        await _store.PutAsync("a", "still writable");
    }

    [Fact]
    public async Task Changes_outside_the_range_should_not_conflict()
    {
        using var ingestion = Prepare("a");
        await _store.DeleteAsync("z");
        await _store.DropRangeAsync(Rows.Bytes("z"), default);
        await ingestion.CommitAsync();
        Assert.Equal("ingested", _store.Get("a"));
    }

    [Fact]
    public async Task Pending_drop_should_prevent_ingestion_until_it_is_flushed()
    {
        await _store.PutAsync("a", "local");
        await _store.DropRangeAsync(Rows.Bytes("a"), Rows.Bytes("c"));
        Assert.Null(_store.TryBeginIngestion("b"u8, []));

        await _store.FlushAsync();
        using var ingestion = Prepare("a", "b");
        await ingestion.CommitAsync();
        Assert.Equal([("a", "ingested"), ("b", "ingested")], _store.ScanAll());
    }

    [Fact]
    public async Task Drop_that_was_obsolete_at_once_should_not_hide_ingested_rows_after_recovery()
    {
        await _store.DropRangeAsync(default, default);
        using var ingestion = Prepare("a");
        await ingestion.CommitAsync();

        await using var recovered = Rows.Open(_files.AfterCrash(), Options);
        Assert.Equal("ingested", recovered.Get("a"));
    }

    [Fact]
    public async Task View_from_before_an_ingestion_should_not_show_later_writes()
    {
        var lease = _store.Versions.LeaseView();
        using var ingestion = Prepare("a");
        await ingestion.CommitAsync();
        await _store.PutAsync("b", "later");
        Assert.Equal(0ul, _store.Versions.NewestSequenceOf(lease.View));
        lease.Release();
    }

    [Fact]
    public async Task Checkpoint_should_include_ingested_rows_but_not_an_unfinished_table()
    {
        using var committed = Prepare("a");
        await committed.CommitAsync();
        using var uncommitted = Prepare("b");
        await _store.CheckpointAsync("/copy");

        await using var copy = LsmStore.Open("/copy", new StorageOptions(), _files);
        Assert.Equal([("a", "ingested")], copy.ScanAll());
    }

    [Fact]
    public async Task Full_disk_should_remove_the_table_and_leave_the_store_writable()
    {
        _files.CapacityBytes = _files.UsedBytes + 100_000;
        var value = new byte[1_000];
        var random = new Random(1);
        using (var ingestion = _store.TryBeginIngestion([], [])!)
        {
            Assert.ThrowsAny<IOException>(() =>
            {
                for (var row = 0; row < 1_000; row++)
                {
                    random.NextBytes(value);
                    ingestion.Add(Rows.Bytes($"{row:D4}"), value);
                }

                ingestion.Finish();
            });
        }

        Assert.Empty(TableFiles);
        await _store.PutAsync("a", "still writable");
    }

    [Fact]
    public async Task Misuse_should_be_rejected()
    {
        var ingestion = _store.TryBeginIngestion("b"u8, "d"u8)!;
        ingestion.Add("c"u8, []);
        Assert.All((string[])["", "a", "b", "c", "d"], key => Assert.Throws<ArgumentException>(() => ingestion.Add(Rows.Bytes(key), [])));
        await Assert.ThrowsAsync<InvalidOperationException>(ingestion.CommitAsync);
        ingestion.Finish();
        ingestion.Dispose();
        await Assert.ThrowsAsync<ObjectDisposedException>(ingestion.CommitAsync);
        Assert.Empty(TableFiles);

        await using var leveled = Rows.Open(new FaultInjectionFileSystem());
        Assert.Null(leveled.TryBeginIngestion([], []));
    }

    private IIngestion Prepare(params string[] keys)
    {
        var ingestion = _store.TryBeginIngestion([], "z"u8)!;
        foreach (var key in keys)
            Assert.Equal(IngestionOutcome.Added, ingestion.Add(Rows.Bytes(key), "ingested"u8));
        ingestion.Finish();
        return ingestion;
    }
}
