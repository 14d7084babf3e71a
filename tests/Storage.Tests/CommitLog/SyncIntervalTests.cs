using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Storage.Tests;

/// <summary>With a sync interval, a commit is acknowledged after the append and becomes durable within the interval.</summary>
public sealed class SyncIntervalTests
{
    private static readonly StorageOptions Seldom = new() { SyncInterval = TimeSpan.FromMinutes(1) };

    private static readonly StorageOptions Often = new() { SyncInterval = TimeSpan.FromMilliseconds(1) };

    [Fact]
    public async Task Commit_should_be_readable_but_not_reported_durable_before_the_sync()
    {
        var files = new FaultInjectionFileSystem();
        await using var store = Rows.Open(files, Seldom);

        Assert.Equal(1UL, await store.PutAsync("a", "1"));

        Assert.Equal("1", store.Get("a"));
        Assert.Equal([("a", "1")], store.ScanAll());
        Assert.Equal(0UL, store.SyncedSequence);
    }

    [Fact]
    public async Task Log_should_be_synced_within_the_interval_without_another_commit()
    {
        var files = new FaultInjectionFileSystem();
        await using var store = Rows.Open(files, Often);
        var synced = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        files.OnCall = call =>
        {
            if (call.Operation == IoOperation.Sync)
                synced.TrySetResult();
            return IoFault.None;
        };

        await store.PutAsync("a", "1");

        await synced.Task.WaitAsync(TimeSpan.FromSeconds(30));
        Assert.True(
            SpinWait.SpinUntil(() => store.SyncedSequence == 1, TimeSpan.FromSeconds(30)),
            "the log was synced, but SyncedSequence did not advance");
    }

    [Fact]
    public async Task Log_should_be_synced_once_per_interval_while_commits_never_pause()
    {
        const int Commits = 7;
        var time = new FakeTimeProvider();
        await using var store = LsmStore.Open(Rows.Directory, Seldom, new FaultInjectionFileSystem(), time);
        var syncedAtAcknowledgment = new List<ulong>();
        var done = new TaskCompletionSource<Exception?>(TaskCreationOptions.RunContinuationsAsynchronously);
        var batch = new WriteBatch();
        batch.Put("key"u8, "value"u8);

        store.Commit(batch, OnCommitted);

        // Each commit takes a third of the interval, so a sync follows commits 3 and 6.
        Assert.Null(await done.Task.WaitAsync(TimeSpan.FromSeconds(30)));
        Assert.Equal([0UL, 0, 0, 3, 3, 3, 6], syncedAtAcknowledgment);

        // Runs on the log thread and queues the next commit, so the queue is never idle and the idle timeout cannot cause a sync.
        void OnCommitted(Exception? error)
        {
            syncedAtAcknowledgment.Add(store.SyncedSequence);
            time.Advance(Seldom.SyncInterval / 3);
            if (error is null && syncedAtAcknowledgment.Count < Commits)
                store.Commit(batch, OnCommitted);
            else
                done.SetResult(error);
        }
    }

    [Fact]
    public async Task Flush_and_close_should_leave_nothing_unsynced()
    {
        var files = new FaultInjectionFileSystem();
        var store = Rows.Open(files, Seldom);
        await store.PutAsync("a", "1");
        await store.FlushAsync();
        Assert.Equal(1UL, store.SyncedSequence);
        await store.PutAsync("b", "2");
        await store.DisposeAsync();

        await using var again = Rows.Open(files.AfterCrash());
        Assert.True(again.Recovery.WasClosedCleanly);
        Assert.Equal([("a", "1"), ("b", "2")], again.ScanAll());
    }

    [Fact]
    public async Task Failed_sync_should_stop_commits_and_never_be_retried()
    {
        var files = new FaultInjectionFileSystem();
        await using var store = Rows.Open(files, Often);
        var syncs = 0;
        files.OnCall = call => call.Operation == IoOperation.Sync && Interlocked.Increment(ref syncs) > 0 ? IoFault.Fail : IoFault.None;

        await store.PutAsync("a", "1");

        Assert.True(
            SpinWait.SpinUntil(() => !store.State.AcceptsCommits, TimeSpan.FromSeconds(30)),
            "the store still accepts commits after a failed sync");
        await Assert.ThrowsAsync<StorageReadOnlyException>(() => store.PutAsync("b", "2"));
        await store.DisposeAsync();
        Assert.Equal(1, syncs);
        Assert.Equal(0UL, store.SyncedSequence);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Crash_should_lose_only_the_newest_commits_and_none_reported_as_synced()
    {
        await Seeded.RunAsync(300, async seed =>
        {
            var files = new FaultInjectionFileSystem(seed);
            var random = new Random(seed);
            var options = (random.Next(2) == 0 ? Seldom : Often) with { MemtableLimitBytes = 4 << 10 };
            var store = Rows.Open(files, options);
            var crashAt = files.Calls + random.Next(1, 60);
            files.OnCall = call => call.Number == crashAt ? IoFault.Crash : IoFault.None;
            var (acknowledged, synced) = (0UL, 0UL);
            try
            {
                for (; acknowledged < 60; acknowledged++)
                {
                    synced = store.SyncedSequence;
                    await store.PutAsync($"row-{acknowledged + 1:D3}", new string('x', random.Next(300)));
                }
            }
            catch (StorageReadOnlyException)
            {
                // The crash, as the writer sees it.
            }

            synced = Math.Max(synced, store.SyncedSequence);
            var after = files.AfterCrash();
            Assert.Empty(StoreVerifier.Verify(Rows.Directory, after).Faults);
            await using var again = Rows.Open(after);

            var last = again.SyncedSequence;
            Assert.True(last >= synced, $"seed {seed}: {synced} were synced, {last} are there");
            Assert.Equal(Enumerable.Range(1, (int)last).Select(row => $"row-{row:D3}"), again.ScanAll().Select(row => row.Key));
            await store.DisposeAsync();
        });
    }
}
