using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

public sealed class BulkLoadTests : IDisposable
{
    private static readonly byte[][] Keys = LoadRows.Keys(8);
    private static readonly byte[] Plain = LoadRows.RecordOf(LoadRows.DotOf(2));
    private static readonly LoadLimits AnySize = new() { MinimumTableBytes = 0 };

    private readonly FaultInjectionFileSystem _files = new();
    private readonly PurgeTable _purges = new(_ => { });
    private readonly LoadProcess _process;

    public BulkLoadTests() => _process = new LoadProcess(_files, _purges);

    private int Tables => _process.Store.Statistics.Tables.CountPerLevel.Sum();

    public void Dispose() => _process.Dispose();

    [Fact]
    public void Small_load_should_create_no_table()
    {
        Assert.Equal(Keys.Length, Load(new LoadLimits()).Rows);
        Assert.Equal((0, Keys.Length), (Tables, _process.Store.Scan(default, default).Count()));
    }

    [Fact]
    public void Large_load_should_write_each_byte_about_once_and_a_second_source_none()
    {
        var (random, keys) = (new Random(1), LoadRows.Keys(2_000));
        var records = Array.ConvertAll(keys, _ => LoadRows.RecordOf(LoadRows.DotOf(2), random.GetItems<byte>([.. Enumerable.Range(0, 256).Select(i => (byte)i)], 1_000)));
        var leafWrites = CountLeafFileWrites();
        var before = _files.UsedBytes;
        var chunk = Load(new LoadLimits(), keys, key => records[key]);
        Assert.InRange(_files.UsedBytes - before, 2_000_000, 1.15 * chunk.Bytes);
        Assert.Equal((1, 1ul, 0, 0), (Tables, _process.Store.SyncedSequence, _process.Leaves.DoubtfulBlocks, leafWrites()));

        Load(new LoadLimits(), keys, key => records[key]);
        Assert.Equal((1, 1ul), (Tables, _process.Store.SyncedSequence));
    }

    [Fact]
    public void Load_should_update_the_subleaves()
    {
        var (leaves, held) = (_process.Leaves, LoadProcess.Shape.RangeOf(0, partitions: 16));
        leaves.Use(SubleafPlan.Of(LoadProcess.Shape, [held]));
        Assert.NotNull(LeafCheck.Run(leaves, block: 0, _process.Store));
        var keys = LoadRows.Keys(5_000);

        Load(AnySize, keys);

        var divided = LoadProcess.Shape.Divided(4);
        var expected = new ulong[divided.Leaves];
        foreach (var key in keys) expected[divided.LeafOf(RowKey.TokenOf(key))] ^= RecordHashReader.Hash(Plain, RowKey.KeyOf(key).Span);
        Assert.Equal(expected[..(held.Count << 4)], Enumerable.Range(0, held.Count).SelectMany(leaves.SubleavesOf));
    }

    [Fact]
    public void Special_records_should_take_the_ordinary_write_path()
    {
        var register = RegisterCodec.Encode(RegisterRecord.Of(null, default) with { Promised = new Ballot(1, 1) });
        byte[][] records = [register, LoadRows.RecordOf(LoadRows.DotOf(LoadProcess.Self.Value)), [0xFF, 0xFF]];
        var chunk = Load(AnySize, Keys[..3], key => records[key]);

        Assert.Equal(0, Tables);
        Assert.Equal(Keys[0], Assert.Single(chunk.StrongRows).RowKey);
        Assert.NotNull(_process.Store.Get(Keys[1]));
        Assert.Equal(RefusalReason.Unreadable, chunk.Rejection?.Reason);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_a_new_owner_should_ingest_registers_and_omit_the_promises_of_later_prepares(bool isArrival)
    {
        var accepted = RegisterRecord.Proposed(new Ballot(3, 1), new Register { Revision = 1, IsDeleted = false, Value = new byte[10] });
        var prepared = accepted with { Promised = new Ballot(9, 5) };
        using var load = _process.CreateLoader(AnySize).Begin(TokenRange.All, arrivalEpoch: isArrival ? 0 : null);
        load.Add(Keys[0], RegisterCodec.Encode(accepted), 0);
        load.Add(Keys[1], RegisterCodec.Encode(prepared), 0);
        var chunk = _process.Await(load.CommitAsync(default));

        Assert.Equal(isArrival ? 1 : 0, Tables);
        Assert.Equal([accepted.Promised, prepared.Promised], chunk.StrongRows.Select(row => row.Promised));
        Assert.Equal(2, _process.Index.Read(new ReplicaKeyScan(default, default, 10, 1_000))!.Keys.Count);
        if (isArrival) Assert.All(Keys[..2], key => Assert.Equal(RegisterCodec.Encode(accepted), _process.Store.Get(key)!.Value.ToArray()));
    }

    [Fact]
    public void Tombstones_should_be_ingested_but_not_indexed()
    {
        var deletion = RecordCodec.Decode(Plain).Siblings[0] with { IsTombstone = true, Value = default };
        var tombstone = RecordCodec.Encode(Record.Write(null, VersionVector.Empty, deletion));
        Load(AnySize, Keys[..3], key => key == 1 ? Plain : tombstone);

        Assert.Equal((1, 3), (Tables, _process.Store.Scan(default, default).Count()));
        var page = _process.Index.Read(new ReplicaKeyScan(default, default, 10, 1_000));
        Assert.Equal(RowKey.KeyOf(Keys[1]).ToArray(), Assert.Single(page!.Keys).ToArray());
    }

    [Fact]
    public void Invalid_rows_should_be_rejected()
    {
        using var load = _process.CreateLoader(AnySize).Begin(new TokenRange(default, RowKey.TokenOf(Keys[4])));
        load.Add(Keys[2], Plain, 0);
        Assert.All(
            (byte[][])[Keys[1], Keys[2], Keys[5], [.. Keys[3], 0], []], key => Assert.Throws<RefusalException>(() => load.Add(key, Plain, 0)));
    }

    [Fact]
    public void Pruning_should_reject_a_table_that_was_written_before_it()
    {
        using var load = _process.CreateLoader(AnySize).Begin(TokenRange.All);
        load.Add(Keys[0], Plain, 0);
        _purges.NotePruned(TokenRange.All, [new PrunedKey(RowKey.TokenOf(Keys[0]).Value, 0, [LoadRows.DotOf(9).Actor])]);
        Assert.Equal(RefusalReason.StalePurge, Assert.Throws<RefusalException>(() => _process.Await(load.CommitAsync(default))).Refusal.Reason);
    }

    [Fact]
    public void Load_should_prevent_a_pending_drop_even_if_it_changes_nothing()
    {
        Load(AnySize);
        var from = RowKey.First(default);
        _process.Await(_process.SendAsync(new TrackRangeRequest(from, RowKey.End)));
        Load(AnySize);
        var reply = _process.Await(_process.SendAsync(new RangeDropRequest(from, RowKey.End)));
        Assert.Equal(RefusalReason.Changed, Assert.IsType<ReplicaRefusal>(reply).Reason);
    }

    [Fact]
    public async Task Drop_should_not_rewrite_the_leaves_or_affect_the_next_partition()
    {
        Load(AnySize);
        var leafWrites = CountLeafFileWrites();
        var (from, until) = LoadProcess.Shape.RowsOf(LoadProcess.Shape.RangeOf(1, partitions: 4));
        await _process.Store.DropRangeAsync(from, until);
        Assert.Equal(LoadProcess.Shape.Blocks / 4, _process.Leaves.DoubtfulBlocks);

        var time = TimeProvider.System;
        await new LeafScrub(_process.Leaves, _process.Store, new ByteRateLimiter(long.MaxValue, time), NodeMeters.Unobserved, time, TimeSpan.FromDays(7))
            .RunAsync(default);
        Assert.Equal((0, 0), (_process.Leaves.DoubtfulBlocks, leafWrites()));
    }

    [Fact]
    public void Missing_leaves_should_be_rebuilt_even_if_no_memtable_was_ever_flushed()
    {
        Load(AnySize);
        _process.Dispose();
        _files.Delete($"{LoadProcess.Directory}/{LeafFile.Name}");
        using var reopened = new LoadProcess(_files, _purges);
        Assert.Equal(LoadProcess.Shape.Blocks, reopened.Leaves.DoubtfulBlocks);
    }

    [Fact]
    public void Full_disk_should_fail_the_chunk_but_not_the_store()
    {
        _files.CapacityBytes = _files.UsedBytes + 100;
        Assert.Contains("free space", Assert.Throws<RefusalException>(() => Load(AnySize)).Message);
        Assert.DoesNotContain(_files.ListFiles(LoadProcess.Directory), name => name.EndsWith(".sst", StringComparison.Ordinal));

        _files.CapacityBytes = null;
        Load(AnySize);
        Assert.Equal(Keys.Length, _process.Store.Scan(default, default).Count());
    }

    private Func<int> CountLeafFileWrites()
    {
        var writes = 0;
        _files.OnCall = io =>
        {
            if (io.Operation == IoOperation.Create && io.Path.EndsWith($"{LeafFile.Name}.new", StringComparison.Ordinal)) writes++;
            return IoFault.None;
        };
        return () => writes;
    }

    private LoadedChunk Load(LoadLimits limits, byte[][]? keys = null, Func<int, byte[]>? recordOf = null)
    {
        using var load = _process.CreateLoader(limits).Begin(TokenRange.All);
        foreach (var (index, key) in (keys ?? Keys).Index()) load.Add(key, recordOf?.Invoke(index) ?? Plain, purgeNumber: 0);
        return _process.Await(load.CommitAsync(default));
    }
}
