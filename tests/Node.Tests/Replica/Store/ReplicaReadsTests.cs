using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>A replica's reads, the consistency of its row cache with the store, and the requests that wait for metadata.</summary>
public sealed class ReplicaReadsTests : IStorePort, IAsyncDisposable
{
    private readonly GatedEngine _engine = new();
    private readonly WriteIdSource _writeIds = new();
    private readonly List<WorkResponse> _responses = [];
    private readonly Queue<(Action Write, Action<Exception?> Completed)> _metadataWrites = new();
    private readonly StoreReplica _replica;
    private Task _stored = Task.CompletedTask;

    public ReplicaReadsTests()
    {
        var time = new FakeTimeProvider();
        var merge = new RecordMerge(new ReplicaId(1), new WholeEpoch(1, () => 2), new HybridLogicalClock(time));
        _replica = new StoreReplica(this, _engine, merge, time, cache: new RowCache(new byte[16 * 1024]));
    }

    public ValueTask DisposeAsync() => _engine.DisposeAsync();

    [Fact]
    public async Task Committed_row_should_be_read_without_the_engine()
    {
        await WriteAsync("a", "1");
        _engine.IsOnDisk = _ => throw new InvalidOperationException("The engine was read.");

        Assert.Equal("1", Read("a"));
        Assert.True(_replica.TryReadCached(RowId.Of(Key("a")), ringEpoch: 0, out var cached));
        Assert.Equal(RecordHashReader.Hash(cached.Record, Key("a")), cached.Hash);
    }

    [Fact]
    public async Task Row_should_bypass_the_cache_from_its_commit_until_the_replica_learns_of_it()
    {
        await WriteAsync("a", "1");
        Submit("a", "2");
        Assert.Equal("1", Read("a"));

        _replica.Drain();
        await _stored;

        Assert.Equal("2", Read("a"));
        Assert.False(_replica.TryReadCached(RowId.Of(Key("a")), ringEpoch: 0, out _));
        _replica.OnCommitCompleted(null);
        Assert.Equal("2", Read("a"));
    }

    [Fact]
    public async Task Write_should_pass_the_queued_writes_of_a_key_with_large_siblings()
    {
        for (var writer = 0; writer < 20; writer++)
        {
            var put = new Put("hot", new string('x', 100_000)) { WriteId = _writeIds.Next() };
            Handle(new AssignDotRequest { Write = put, Supersedes = VersionVector.Empty });
        }

        await WriteAsync("other", "1");

        Assert.Equal("1", Read("other"));
        Assert.Equal(2, Siblings());
        for (var round = 0; round < 18; round++) await WriteAsync("other", "2");
        Assert.Equal(20, Siblings());

        int Siblings() => RecordCodec.Decode(_engine.Get(RowKey.Of(Key("hot")))!.Value).Siblings.Length;
    }

    [Fact]
    public async Task Dropped_range_should_leave_the_cache()
    {
        await WriteAsync("a", "1");
        var first = RowKey.First(default);
        Handle(new TrackRangeRequest(first, RowKey.End));
        _replica.Drain();

        Handle(new RangeDropRequest(first, RowKey.End));
        CompleteMetadataWrites();
        await _stored;
        _replica.OnCommitCompleted(null);

        Assert.Null(Read("a"));
    }

    [Fact]
    public void Failed_lookup_should_affect_only_its_own_read()
    {
        var bad = RowKey.Of(Key("3"));
        _engine.IsOnDisk = key => key.AsSpan().SequenceEqual(bad) ? throw new InvalidDataException("damaged") : false;
        var numbers = Enumerable.Range(0, 40).ToList();

        _replica.Handle(this, [.. numbers.Select(number => new ReplicaWork((ulong)number, new ReplicaRead(Key($"{number}")), long.MaxValue))]);

        Assert.Equal(
            numbers.Select(number => ((ulong)number, number == 3 ? "damaged" : null)),
            _responses.Select(response => (response.Number, (response.Message as ReplicaRefusal)?.Detail)));
    }

    [Fact]
    public void Read_with_a_higher_purge_number_should_wait_for_it_without_delaying_other_reads()
    {
        Handle(new ReplicaRead(Key("a")) { PurgeNumber = 3 });
        Handle(new ReplicaRead(Key("a")));
        Assert.Equal(0UL, Assert.Single(Replies<ReplicaRecord>()).PurgeNumber);

        CompleteMetadataWrites();

        Assert.Equal([0UL, 3UL], Replies<ReplicaRecord>().Select(record => record.PurgeNumber));
    }

    [Theory]
    [InlineData(false, 2U, 1UL)]
    [InlineData(true, 1U, 2UL)]
    public void Removal_and_later_writes_to_its_key_should_wait_for_the_dot_epoch_to_close(bool fails, uint epoch, ulong counter)
    {
        Handle(new AssignDotRequest { Write = new Delete("a") { WriteId = _writeIds.Next() }, Supersedes = VersionVector.Empty });
        _replica.Drain();
        var hash = Replies<DotAssigned>().Single().Record.Hash(Key("a"));
        _responses.Clear();
        Handle(new RemoveRequest(RowKey.Of(Key("a")), hash) { PurgeNumber = 0, ExpiredBy = null, RingEpoch = 0 });
        Submit("a", "1");
        Submit("b", "1");
        _replica.Drain();
        Assert.Single(_responses);

        CompleteMetadataWrites(fails ? new IOException("The disk is full.") : null);
        _replica.Drain();

        Assert.Equal([(1U, 1UL), (epoch, counter)], AssignedDots());
        Assert.Equal(fails, Replies<ReplicaRefusal>().Any());
    }

    [Fact]
    public void Store_that_lost_a_dot_should_assign_none_until_its_epochs_are_closed()
    {
        Submit("a", "1");
        _replica.Drain();
        Handle(new ReplicaStore(Key("lost"), Replies<DotAssigned>().Single().Encoded));
        Submit("b", "1");
        _replica.Drain();
        Assert.Single(_responses);

        CompleteMetadataWrites();
        _replica.Drain();

        Assert.Equal([(1U, 1UL), (2U, 1UL)], AssignedDots());
    }

    [Fact]
    public async Task Range_should_be_kept_if_its_dot_epochs_cannot_be_closed()
    {
        await WriteAsync("a", "1");
        Handle(new TrackRangeRequest(RowKey.First(default), RowKey.End));
        _replica.Drain();
        Handle(new RangeDropRequest(RowKey.First(default), RowKey.End));

        CompleteMetadataWrites(new IOException("The disk is full."));
        await WriteAsync("b", "2");

        Assert.Equal(RefusalReason.ReadOnly, Assert.Single(Replies<ReplicaRefusal>()).Reason);
        Assert.Equal(("1", "2"), (Read("a"), Read("b")));
    }

    void IStorePort.Respond(object caller, WorkResponse answer) => _responses.Add(answer);

    void IStorePort.DrainSoon()
    {
        // Each test drains when it chooses.
    }

    void IStorePort.Commit(WriteBatch batch) => _stored = _engine.CommitAsync(batch);

    void IStorePort.Drop(RangeDropRequest drop) => _stored = _engine.DropRangeAsync(drop.From, drop.Until);

    void IStorePort.Ingest(IIngestion ingestion) => throw new NotSupportedException();

    void IStorePort.WriteMetadata(Action write, Action<Exception?> completed) => _metadataWrites.Enqueue((write, completed));

    void IStorePort.Fetch(byte[] rowKey) => throw new NotSupportedException();

    bool IStorePort.TryRead(object caller, ulong number, ReplicaRead read, byte[] rowKey, ulong purgeNumber) => false;

    bool IStorePort.TryReadInBackground(Func<ReplicaReply> read, Action<ReplicaReply> completed) => false;

    void IStorePort.Scan(object caller, ulong number, ReplicaScan scan) => throw new NotSupportedException();

    void IStorePort.ScanKeys(object caller, ulong number, ReplicaKeyScan scan) => throw new NotSupportedException();

    void IStorePort.Report(string what, Exception failure) => Assert.Fail($"{what}: {failure}");

    private static byte[] Key(string key) => Encoding.UTF8.GetBytes(key);

    private void CompleteMetadataWrites(Exception? failure = null)
    {
        Assert.NotEmpty(_metadataWrites);
        while (_metadataWrites.TryDequeue(out var next))
        {
            if (failure is null) next.Write();
            next.Completed(failure);
        }
    }

    private IEnumerable<T> Replies<T>() => _responses.Select(response => response.Message).OfType<T>();

    private IEnumerable<(uint Epoch, ulong Counter)> AssignedDots() =>
        Replies<DotAssigned>().Select(assigned => assigned.Record.Siblings[0].Dot).Select(dot => (dot.Actor.Epoch, dot.Counter));

    private void Handle(ReplicaRequest request) => _replica.Handle(this, new ReplicaWork(0, request, long.MaxValue));

    private void Submit(string key, string value) => Handle(new AssignDotRequest
    {
        Write = new Put(key, value) { WriteId = _writeIds.Next() },
        Supersedes = VersionVector.Empty,
        SupersedesLocalVersions = true,
    });

    private async Task WriteAsync(string key, string value)
    {
        Submit(key, value);
        _replica.Drain();
        await _stored;
        _replica.OnCommitCompleted(null);
    }

    private string? Read(string key)
    {
        Handle(new ReplicaRead(Key(key)));
        var response = Assert.IsType<ReplicaRecord>(_responses[^1].Message);
        return response.Hash == 0 ? null : Encoding.UTF8.GetString(RecordCodec.Decode(response.Record).Siblings[0].Value.Span);
    }
}
