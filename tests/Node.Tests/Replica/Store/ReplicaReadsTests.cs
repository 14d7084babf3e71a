using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>A replica's reads, and the consistency of its row cache with the store.</summary>
public sealed class ReplicaReadsTests : IStorePort, IAsyncDisposable
{
    private readonly GatedEngine _engine = new();
    private readonly WriteIdSource _writeIds = new();
    private readonly List<WorkResponse> _responses = [];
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
    public async Task Dropped_range_should_leave_the_cache()
    {
        await WriteAsync("a", "1");
        var first = RowKey.First(default);
        Handle(new TrackRangeRequest(first, RowKey.End));
        _replica.Drain();

        Handle(new RangeDropRequest(first, RowKey.End));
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

    void IStorePort.Respond(object caller, WorkResponse answer) => _responses.Add(answer);

    void IStorePort.DrainSoon()
    {
        // Each test drains when it chooses.
    }

    void IStorePort.Commit(WriteBatch batch) => _stored = _engine.CommitAsync(batch);

    void IStorePort.Drop(RangeDropRequest drop) => _stored = _engine.DropRangeAsync(drop.From, drop.Until);

    void IStorePort.Ingest(IIngestion ingestion) => throw new NotSupportedException();

    void IStorePort.Fetch(byte[] rowKey) => throw new NotSupportedException();

    bool IStorePort.TryRead(object caller, ulong number, ReplicaRead read, byte[] rowKey, ulong purgeNumber) => false;

    void IStorePort.Scan(object caller, ulong number, ReplicaScan scan) => throw new NotSupportedException();

    void IStorePort.ScanKeys(object caller, ulong number, ReplicaKeyScan scan) => throw new NotSupportedException();

    void IStorePort.Report(string what, Exception failure) => Assert.Fail($"{what}: {failure}");

    private static byte[] Key(string key) => Encoding.UTF8.GetBytes(key);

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
