using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class NoteTests
{
    private static readonly StorageOptions Small = new() { MemtableLimitBytes = 4096, CommitLogSpaceBytes = 8192, BlockBytes = 256 };

    [Fact]
    public async Task Notes_should_be_replayed_in_order_including_batches_without_one()
    {
        var files = new FaultInjectionFileSystem();
        var (first, second) = (new Keeper(), new Keeper());
        await using (var store = Open(files, first))
        {
            await CommitAsync(store, "a", "note a");
            await store.PutAsync("b", "without");
            await CommitAsync(store, "c", "note c");
        }

        Assert.Equal(["begin 0", "keep", "1 note a", "2 ", "3 note c"], first.Heard);
        await using (Open(files.AfterCrash(), second))
            Assert.Equal(["begin 0", "1 note a", "2 ", "3 note c", "keep"], second.Heard);
    }

    [Fact]
    public async Task Keeper_should_persist_before_a_log_is_removed_and_be_notified_afterward()
    {
        var files = new FaultInjectionFileSystem();
        var (first, second) = (new Keeper(), new Keeper());
        await using (var store = Open(files, first))
        {
            await CommitAsync(store, "a", "note a");
            await store.FlushAsync();
            await CommitAsync(store, "b", "note b");
        }

        Assert.Equal(["begin 0", "keep", "1 note a", "keep", "2 note b"], first.Heard);
        await using (Open(files, second))
            Assert.Equal(["begin 1", "2 note b", "keep"], second.Heard);
    }

    /// <summary>
    /// Models the keeper as a sum over the rows. After a crash at any call, its last persisted sum plus the replayed notes must equal the
    /// sum of the recovered rows.
    /// </summary>
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Persisted_state_and_replayed_notes_should_match_the_rows_after_a_crash_at_any_call()
    {
        for (var call = 1; ; call++)
        {
            var files = new FaultInjectionFileSystem(call) { OnCall = io => io.Number == call ? IoFault.Crash : IoFault.None };
            var keeper = new Keeper();
            var isDone = false;
            LsmStore? store = null;
            try
            {
                store = Open(files, keeper);
                for (var row = 0; row < 60; row++)
                {
                    await CommitAsync(store, $"row {row}", new string('x', 200));
                    if (row % 20 == 19) await store.FlushAsync();
                }

                isDone = true;
            }
            catch (Exception failure) when (failure is IOException or StorageReadOnlyException)
            {
                // The injected crash ends this run.
            }

            if (store is not null) await store.DisposeAsync();
            // In this test, the keeper's state is on a separate disk.
            var second = new Keeper { Count = keeper.KeptCount, Sequence = keeper.KeptSequence };
            await using var found = Open(files.AfterCrash(), second);
            Assert.True(second.Gone <= keeper.KeptSequence, $"call {call}: notes up to {second.Gone} are gone, {keeper.KeptSequence} was kept");
            Assert.Equal(found.Scan(default, default).Count(), second.Count);
            if (isDone) break;
        }
    }

    [Fact]
    public async Task Keeper_should_be_notified_before_and_after_a_drop()
    {
        var keeper = new Keeper();
        await using var store = Open(new FaultInjectionFileSystem(), keeper);
        await CommitAsync(store, "a", "note a");
        await store.DropRangeAsync(Rows.Bytes("a"), Rows.Bytes("b"));
        Assert.Equal(["begin 0", "keep", "1 note a", "dropping a b", "dropped"], keeper.Heard);
    }

    [Fact]
    public async Task Store_without_a_keeper_should_refuse_notes_and_open_logs_that_have_them()
    {
        var files = new FaultInjectionFileSystem();
        await using (var store = Open(files, new Keeper())) await CommitAsync(store, "a", "note a");
        await using (var store = Rows.Open(files, Small))
        {
            Assert.Equal("value", store.Get("a"));
            await Assert.ThrowsAsync<ArgumentException>(() => CommitAsync(store, "b", "note b"));
            await store.PutAsync("b", "value");
        }

        // Row b is in a log format without notes, so the keeper's persisted state cannot include it.
        var keeper = new Keeper();
        await using (Open(files, keeper)) Assert.Equal(["begin 1", "2 ", "begin 2", "keep"], keeper.Heard);
        Assert.Empty(StoreVerifier.Verify(Rows.Directory, files).Faults);
    }

    private static LsmStore Open(IFileSystem files, INoteKeeper keeper) => Rows.Open(files, Small with { NoteKeeper = keeper });

    private static async Task CommitAsync(LsmStore store, string key, string note)
    {
        var batch = new WriteBatch { Note = Rows.Bytes(note) };
        batch.Put(key, "value");
        await store.CommitAsync(batch);
    }

    /// <summary>Records its callbacks, and counts one row per batch.</summary>
    private sealed class Keeper : INoteKeeper
    {
        private readonly List<string> _heard = [];

        public IReadOnlyList<string> Heard
        {
            get
            {
                lock (_heard) return [.. _heard];
            }
        }

        public int Count { get; set; }

        public ulong Sequence { get; set; }

        public int KeptCount { get; private set; }

        public ulong KeptSequence { get; private set; }

        public ulong Gone { get; private set; }

        public void Begin(ulong goneSequence)
        {
            Gone = goneSequence;
            Hear($"begin {goneSequence}");
        }

        public void Take(ulong lastSequence, ReadOnlySpan<byte> note)
        {
            Hear($"{lastSequence} {Rows.Text(note.ToArray())}");
            lock (_heard)
            {
                if (lastSequence <= Sequence) return;
                (Count, Sequence) = (Count + 1, lastSequence);
            }
        }

        public void Keep()
        {
            Hear("keep");
            lock (_heard) (KeptCount, KeptSequence) = (Count, Sequence);
        }

        public void Dropping(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) => Hear($"dropping {Rows.Text(from)} {Rows.Text(until)}");

        public void Dropped() => Hear("dropped");

        private void Hear(string what)
        {
            lock (_heard) _heard.Add(what);
        }
    }
}
