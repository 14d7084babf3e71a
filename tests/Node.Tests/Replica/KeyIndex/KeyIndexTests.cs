using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;
using static AkkaKv.Node.Tests.IndexedStore;

namespace AkkaKv.Node.Tests;

public sealed class KeyIndexTests
{
    private readonly FaultInjectionFileSystem _files = new();

    [Fact]
    public async Task Key_should_be_listed_once_its_write_is_acknowledged_without_any_IO_by_the_index()
    {
        await using var store = Open(_files);
        var calls = CountIndexCalls(call => true);

        await store.PutAsync("b", "a");

        Assert.Equal(["a", "b"], store.Listed()!);
        Assert.Equal(0, calls());
    }

    [Fact]
    public async Task Index_should_change_only_when_a_key_appears_or_disappears()
    {
        await using var store = Open(_files);
        await store.PutAsync("a", "b", "c");
        store.Settle();

        await store.PutAsync("a");
        await store.DeleteAsync("never written");
        Assert.Equal(0, store.Index.BacklogBytes);

        await store.DeleteAsync("a", "b");
        await store.PurgeAsync("c");
        await store.PutAsync("b");
        store.Settle();
        Assert.Equal(["b"], store.Listed()!);
    }

    [Fact]
    public async Task Restart_should_continue_from_the_commit_log_without_a_build()
    {
        FaultInjectionFileSystem survivor;
        await using (var store = Open(_files))
        {
            await store.PutAsync(Keys("flushed", 100));
            await store.Store.FlushAsync();
            await store.PutAsync(Keys("flushed", 100));
            await store.Store.FlushAsync();
            await store.PutAsync("logged");
            survivor = _files.AfterCrash();
        }

        await using var reopened = Open(survivor);
        Assert.Equal(reopened.Live(), reopened.Listed());
    }

    [Fact]
    public async Task Build_should_report_its_progress_follow_writes_and_resume_after_a_restart()
    {
        await WriteAsOlderReleaseAsync(_files, Keys("old", 200));
        double progress;
        await using (var store = Open(_files))
        {
            for (var step = 0; step < 5; step++) store.Index.Maintain();
            progress = store.Index.Status.Progress;
            Assert.InRange(progress, 0.3, 0.7);
            var refusal = Assert.IsType<ReplicaRefusal>(new KeyScan([store.Index], [], ScanOf()).Read());
            Assert.Equal((RefusalReason.IndexNotReady, $"its key index is being built ({(int)(100 * progress)}% done)"), (refusal.Reason, refusal.Detail));
            await store.DeleteAsync(Keys("old", 50));
            await store.PutAsync(Keys("new", 50));
        }

        await using var reopened = Open(_files);
        Assert.InRange(reopened.Index.Status.Progress, progress, 0.9);
        reopened.Check();
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public async Task Writes_of_an_older_release_should_cause_a_rebuild(bool keepsLeaves, bool flushes)
    {
        await using (var store = Open(_files)) await store.PutAsync(Keys("new", 50));
        await WriteAsOlderReleaseAsync(_files, ["older"], keepsLeaves, flushes);

        await ShouldRebuildAsync(_files, "missed writes");
    }

    [Fact]
    public async Task Store_that_was_restored_without_its_index_should_cause_a_rebuild()
    {
        await using (var store = Open(_files)) await store.PutAsync(Keys("key", 50));
        var backup = _files.Copy();
        await using (var store = Open(_files)) await store.DeleteAsync(Keys("key", 10));
        CopyIndex(from: _files, to: backup);

        await ShouldRebuildAsync(backup, "newer than its store");
    }

    [Fact]
    public async Task Index_from_before_a_bulk_load_should_cause_a_rebuild()
    {
        await using (var store = Open(_files)) await store.PutAsync(Keys("key", 50));
        var backup = _files.Copy();
        await using (var store = Open(_files, isSharded: true))
        {
            using (store.BeginLoad("loaded")) await store.IngestTableAsync("loaded");
        }

        await using (var store = Open(_files.Copy())) Assert.Contains("loaded", store.Listed()!);
        CopyIndex(from: backup, to: _files);

        await ShouldRebuildAsync(_files, "did not match its store");
    }

    [Fact]
    public async Task Index_from_after_a_range_drop_should_cause_a_rebuild()
    {
        await using (var store = Open(_files)) await store.PutAsync(Keys("key", 50));
        var backup = _files.Copy();
        await using (var store = Open(_files))
        {
            await store.DropAsync(quarter: 1);
            store.Settle();
        }

        CopyIndex(from: _files, to: backup);

        await ShouldRebuildAsync(backup, "did not match its store");
    }

    [Fact]
    public void Stamp_should_keep_its_format()
    {
        var entries = new LsmKeyIndexStore(_files, IndexDirectory, Options, TimeProvider.System);
        _files.CreateDirectory(IndexedStore.Directory);
        entries.WriteStamp(0x0102);
        var state = new KeyIndexState(StoreId: 0, Sequence: 0) { Stamp = 7, NextStamp = 9 };

        Assert.Equal("0201000000000000", Convert.ToHexString(CheckedFile.Read(_files, "/store/keys.stamp")!));
        Assert.Equal("0801" + "2001" + "510700000000000000" + "590900000000000000", Convert.ToHexString(state.Encode()));
    }

    [Fact]
    public async Task Index_of_a_replaced_store_should_cause_a_rebuild()
    {
        await using (var store = Open(_files, storeId: 7)) await store.PutAsync(Keys("key", 50));

        await ShouldRebuildAsync(_files, "store was replaced");
    }

    [Theory]
    [InlineData(".sst")]
    [InlineData(".manifest")]
    [InlineData("CURRENT")]
    public async Task Corruption_should_cause_a_rebuild(string suffix)
    {
        await using (var store = Open(_files)) await store.PutAsync(Keys("key", 200));
        await Open(_files).DisposeAsync();
        foreach (var path in _files.ListFiles(IndexDirectory).Where(name => name.EndsWith(suffix, StringComparison.Ordinal)).Select(name => $"{IndexDirectory}/{name}"))
        {
            var bytes = _files.Peek(path);
            bytes[bytes.Length / 3] ^= 0xFF;
            _files.Overwrite(path, bytes);
        }

        await using var reopened = Open(_files);
        Assert.Null(reopened.Listed());
        reopened.Check();
    }

    [Fact]
    public async Task Sweep_should_remove_a_dropped_range_but_keep_the_keys_written_to_it_since()
    {
        await using var store = Open(_files);
        await store.PutAsync(Keys("key", 400));
        await store.DropAsync(1);
        await store.PutAsync(Keys("key", 100));
        store.Index.Maintain();
        await store.DropAsync(2);

        store.Check();
        Assert.InRange(store.Live().Length, 150, 300);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Removal_during_a_bulk_load_should_not_hide_the_loaded_row(bool crashes)
    {
        var store = Open(_files);
        await store.PutAsync("loaded", "deleted");
        var load = store.BeginLoad([.. Keys("key", 50), "loaded"]);
        await store.PurgeAsync("loaded", "deleted");
        await store.IngestAsync([.. Keys("key", 50), "loaded"]);
        if (crashes)
        {
            var survivor = _files.AfterCrash();
            await store.DisposeAsync();
            store = Open(survivor);
        }

        load.Dispose();
        await using (store) store.Check();
    }

    [Fact]
    public async Task Sweep_should_start_only_when_allowed_and_then_continue()
    {
        await using var store = Open(_files);
        await store.PutAsync(Keys("key", 400));
        await store.DropAsync(1);

        Assert.Equal(MaintenanceResult.Blocked, store.Index.Maintain(startsSweep: false));
        Assert.Equal(MaintenanceResult.Worked, store.Index.Maintain());
        Assert.Equal(MaintenanceResult.Worked, store.Index.Maintain(startsSweep: false));
        store.Check();
    }

    [Fact]
    public async Task Sweep_should_wait_for_a_bulk_load()
    {
        await using var store = Open(_files);
        await store.Store.DropRangeAsync(default, default);
        using (store.BeginLoad(Keys("key", 20)))
        {
            Assert.Equal(MaintenanceResult.Blocked, store.Index.Maintain());
            await store.IngestAsync(Keys("key", 20));
        }

        store.Check();
    }

    [Fact]
    public async Task Bulk_load_that_the_index_cannot_record_should_be_found_by_a_rebuild()
    {
        await using var store = Open(_files);
        _files.OnCall = call => IsOfIndex(call) && call.Operation == IoOperation.Append ? IoFault.Fail : IoFault.None;
        using (store.BeginLoad("loaded"))
        {
            _files.OnCall = null;
            Assert.Equal(MaintenanceResult.Blocked, store.Index.Maintain());
            Assert.Null(store.Listed());
            await store.IngestAsync("loaded");
        }

        store.Check();
    }

    [Fact]
    public async Task Full_disk_should_fail_a_bulk_load_and_keep_the_index()
    {
        await using var store = Open(_files);
        await store.PutAsync(Keys("key", 50));
        _files.CapacityBytes = _files.UsedBytes;

        Assert.True(DiskSpace.IsFull(Assert.Throws<IOException>(() => store.BeginLoad("loaded"))));

        Assert.Equal(MaintenanceResult.Failed, store.Index.Maintain());
        Assert.Equal(store.Live(), store.Listed());
        _files.CapacityBytes = null;
        store.Check();
    }

    [Theory]
    [InlineData(1 << 20, true)]
    [InlineData(100, false)]
    public async Task Failing_index_should_leave_the_store_writable_and_recover(int backlogLimitBytes, bool keepsServing)
    {
        await using var store = Open(_files, backlogLimitBytes: backlogLimitBytes);
        _files.OnCall = call => IsOfIndex(call) && call.Operation == IoOperation.Append ? IoFault.Fail : IoFault.None;

        await store.PutAsync(Keys("key", 100));
        await store.Store.FlushAsync();
        await store.DropAsync(3);
        await store.PutAsync("later");

        Assert.True(store.Store.State.AcceptsCommits);
        Assert.Contains("Injected failure", store.Index.Status.Failure, StringComparison.Ordinal);
        Assert.Equal(keepsServing, store.Listed() is not null);
        _files.OnCall = null;
        store.Check();
        Assert.Equal(new KeyIndexStatus(1, null, null), store.Index.Status);
    }

    [Fact]
    public async Task Listing_should_stop_reading_the_entries_of_a_mass_delete()
    {
        await using var store = Open(_files);
        foreach (var keys in Keys("kept", 8_000).Concat(Keys("gone", 1_000)).Chunk(1_000)) await store.PutAsync(keys);
        store.Settle();
        await store.DeleteAsync(Keys("gone", 1_000).Skip(1));
        store.Settle();
        await store.PutAsync("next");
        store.Settle();
        var thread = 0;
        var reads = CountIndexCalls(call => call.Operation == IoOperation.Read && Environment.CurrentManagedThreadId == thread);

        await Eventually.HoldsAsync(
            () =>
            {
                store.Settle();
                (thread, var before) = (Environment.CurrentManagedThreadId, reads());
                Assert.Equal(["gone0000"], TextOf(store.Index.Read(ScanOf("gone", "gonf"))!.Keys));
                thread = 0;
                return reads() - before <= 12;
            },
            "a listing reads only a few blocks");
        store.Check();
    }

    [Fact]
    public async Task Pages_should_merge_the_stores_and_their_backlogs_within_the_limits()
    {
        await using IndexedStore first = Open(_files), second = Open(new FaultInjectionFileSystem());
        await Seeded.RunOnceAsync(1, async random =>
        {
            var keys = Keys("key", 300);
            foreach (var key in keys.OrderBy(_ => random.Next()))
            {
                var store = random.Next(3) == 0 ? first : second;
                await store.PutAsync(key);
                if (random.Next(60) == 0) store.Settle();
            }

            for (var run = 0; run < 50; run++)
            {
                var (start, count) = (random.Next(150), random.Next(150));
                var scan = ScanOf(keys[start], keys[start + count], limitKeys: random.Next(40), limitBytes: random.Next(400));
                var listed = new List<string>();
                for (var isEnd = false; !isEnd;)
                {
                    var page = Assert.IsType<ReplicaKeys>(new KeyScan([first.Index, second.Index], [], scan).Read());
                    Assert.InRange(page.Keys.Length, 0, Math.Max(1, Math.Min(scan.LimitKeys, (scan.LimitBytes + 6) / 7)));
                    listed.AddRange(TextOf(page.Keys));
                    isEnd = page.IsEnd;
                    if (!isEnd) scan = scan with { From = RowKey.After(page.Keys[^1].Span) };
                }

                Assert.Equal(keys[start..(start + count)], listed);
            }
        });
    }

    [Fact]
    public async Task Page_should_name_the_lost_tokens_and_be_rejected_after_a_concurrent_drop()
    {
        await using var store = Open(_files);
        var lost = new LostRange(RowKey.First(new Token(10)), RowKey.First(new Token(20)), "a table is corrupt", IsDamaged: false);
        var scan = new KeyScan([store.Index], [lost, LostRange.All("it is missing") with { IsFetched = true }], ScanOf());

        Assert.Equal(new LostTokens(new Token(10), new Token(19)), Assert.Single(Assert.IsType<ReplicaKeys>(scan.Read()).Lost));
        await store.DropAsync(0);
        Assert.IsType<ReplicaRefusal>(scan.Read());
    }

    [Fact]
    public async Task Merkle_tree_should_get_its_part_of_each_note()
    {
        var leaves = new LeafTable(_files, IndexedStore.Directory, LeafStore.Shape);
        await using var store = Open(_files, leaves: leaves);
        await store.PutAsync("a");

        var sums = new ulong[LeafStore.Shape.Leaves];
        leaves.AddTo(0, sums);
        Assert.Equal((0, RecordOf(isTombstone: false).Hash("a"u8)), (leaves.DoubtfulBlocks, sums.Single(sum => sum != 0)));
    }

    [Fact]
    public void Note_and_state_should_keep_their_format()
    {
        var keys = new KeyChanges();
        keys.Add("a"u8, KeyLifetime.Forever);
        keys.Add("bc"u8, KeyLifetime.None);
        var note = new System.Buffers.ArrayBufferWriter<byte>();
        StoreNote.Write(note, [9], keys.Encoded.Span);
        var state = new KeyIndexState(StoreId: 2, Sequence: 3) { BuildFrom = [4], Stale = TokenSet.Of([new TokenRange(new Token(5), new Token(6))]) };

        Assert.Equal("02" + "01000000" + "09" + "01010061" + "0002006263", Convert.ToHexString(note.WrittenSpan));
        Assert.False(StoreNote.TryRead(note.WrittenSpan[..^1], out _, out _));
        Assert.Equal("0801" + "110200000000000000" + "1803" + "2A0104" + "321005000000000000000600000000000000", Convert.ToHexString(state.Encode()));
        Assert.Equal(state.Encode(), KeyIndexState.Decode(state.Encode()).Encode());
    }

    [Fact]
    public void Token_set_should_stay_bounded_and_keep_every_token() => Seeded.Run(5, seed =>
    {
        var random = new Random(seed);
        var tokens = Enumerable.Range(0, 1_000).Select(_ => new Token((ulong)random.NextInt64())).ToList();
        var set = tokens.Chunk(100).Aggregate(TokenSet.Empty, (all, next) => all.With([.. next.Select(token => new TokenRange(token, token))]));

        Assert.Equal(TokenSet.RangeLimit, set.Ranges.Length);
        Assert.All(tokens, token => Assert.True(set.Contains(token)));
        Assert.False(set.Contains(new Token(ulong.MaxValue)));
    });

    private static bool IsOfIndex(IoCall call) => call.Path.StartsWith(IndexDirectory, StringComparison.Ordinal);

    private static void CopyIndex(FaultInjectionFileSystem from, FaultInjectionFileSystem to)
    {
        foreach (var name in to.ListFiles(IndexDirectory)) to.Delete($"{IndexDirectory}/{name}");
        foreach (var name in from.ListFiles(IndexDirectory)) to.Overwrite($"{IndexDirectory}/{name}", from.Peek($"{IndexDirectory}/{name}"));
    }

    private static async Task ShouldRebuildAsync(IFileSystem files, string reason)
    {
        await using var store = Open(files);
        Assert.Null(store.Listed());
        Assert.Contains(reason, store.Index.Status.BuildReason, StringComparison.Ordinal);
        store.Check();
    }

    private Func<int> CountIndexCalls(Func<IoCall, bool> isCounted)
    {
        var count = 0;
        _files.OnCall = call =>
        {
            if (IsOfIndex(call) && isCounted(call)) Interlocked.Increment(ref count);
            return IoFault.None;
        };
        return () => Volatile.Read(ref count);
    }
}
