using AkkaKv.Protocol;
using AkkaKv.Storage;
using Microsoft.Extensions.Time.Testing;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

/// <summary>A replica whose rows are on disk serves digest reads and overwrites without reading them.</summary>
public sealed class StoredDigestsTests : IStorePort, IAsyncDisposable
{
    private const ulong Self = 1;

    private static readonly byte[] Key = "cart"u8.ToArray();

    private readonly GatedEngine _engine = new() { IsOnDisk = _ => true };
    private readonly FakeTimeProvider _time = new();
    private readonly WriteIdSource _writeIds = new();
    private readonly List<ReplicaReply> _replies = [];
    private readonly StoreReplica _replica;
    private byte[] _note = [];
    private int _diskReads;
    private Task _stored = Task.CompletedTask;

    public StoredDigestsTests() => _replica = new StoreReplica(this, _engine, MergeOf(Self), _time, keepsLeaves: true, keepsKeys: true);

    public ValueTask DisposeAsync() => _engine.DisposeAsync();

    [Fact]
    public async Task Digest_read_should_use_the_disk_only_if_the_hashes_differ()
    {
        var held = Write(2, null);
        await FlushAsync(held);

        Handle(new ReplicaRead(Key, held.Hash(Key)));
        var confirmed = Assert.IsType<ReplicaRecord>(Assert.Single(_replies));
        Assert.Equal((held.Hash(Key), 0, 0), (confirmed.Hash, confirmed.Record.Length, _diskReads));

        Handle(new ReplicaRead(Key, Write(2, held).Hash(Key)));
        Handle(new ReplicaRead(Key));
        Assert.Equal(2, _diskReads);
    }

    [Theory]
    [InlineData(new ulong[] { 2, 2 })]
    [InlineData(new ulong[] { 2, 3 })]
    [InlineData(new ulong[] { 2, 3, 2 })]
    [InlineData(new ulong[] { Self, 3, 3 })]
    public async Task Overwrite_should_not_read_its_predecessor_and_should_change_the_same_leaves(ulong[] writers)
    {
        var held = writers[..^1].Aggregate((Record?)null, (before, writer) => Write(writer, before))!;
        var next = Write(writers[^1], held);
        await FlushAsync(held);

        await StoreAsync(next);

        Assert.IsType<ReplicaStored>(Assert.Single(_replies));
        Assert.Equal((next, 0), (StoredRecord(), _diskReads));
        var noteWithoutRead = _note;
        await PutAsync(held);
        await StoreAsync(next);
        Assert.Equal(1, _diskReads);
        Assert.Equal(_note, noteWithoutRead);
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(1, 1)]
    public async Task Overwrite_should_read_a_predecessor_with_a_TTL_only_if_it_names_a_wrong_expiry(int error, int diskReads)
    {
        var held = Write(2, null, new Put("cart", new string('x', 2_000)) { WriteId = _writeIds.Next(), TimeToLive = TimeSpan.FromHours(1) });
        var expiry = StoredDigests.ExpiryOf(RecordCodec.Encode(held));
        var next = Write(2, held);
        await FlushAsync(held);

        await StoreAsync(next, expiry + error);

        Assert.NotEqual(0, expiry);
        Assert.Equal((next, diskReads), (StoredRecord(), _diskReads));
        var note = _note;
        await PutAsync(held);
        await StoreAsync(next);
        Assert.Equal(_note, note);
    }

    [Fact]
    public async Task Concurrent_write_should_be_merged_with_the_stored_record()
    {
        var common = Write(2, null);
        await FlushAsync(Write(3, common));

        await StoreAsync(Write(2, common));

        Assert.Equal(2, StoredRecord().Siblings.Length);
    }

    [Fact]
    public async Task Write_with_a_dot_that_this_replica_has_lost_should_close_its_epochs_first()
    {
        var held = Write(Self, null);
        await FlushAsync(held);

        await StoreAsync(Write(Self, held));

        Assert.Empty(_replies);
        Assert.Equal(held, StoredRecord());
    }

    [Fact]
    public void Only_a_plain_live_record_of_a_first_attempt_should_have_a_digest()
    {
        var plain = Write(2, null);
        var tombstone = Write(2, plain, new Delete(Key) { WriteId = _writeIds.Next() });
        var retried = Write(2, plain, new Put("cart", "1") { WriteId = _writeIds.Next().AsRetry() });
        var siblings = Record.Merge(plain, Write(3, null));
        var value = new Register { Revision = 1, IsDeleted = false, Value = new byte[2_000] };
        var register = RegisterCodec.Encode(new RegisterRecord(new Ballot(1, 1), new Ballot(1, 1), value));

        Assert.Equal(plain.Hash(Key), StoredDigests.Of(RowKey.Of(Key), RecordCodec.Encode(plain)));
        Assert.All([tombstone, retried, siblings], record => Assert.Equal(0UL, StoredDigests.Of(RowKey.Of(Key), RecordCodec.Encode(record))));
        Assert.Equal(0UL, StoredDigests.Of(RowKey.Of(Key), register));
        Assert.Equal(0UL, StoredDigests.Of([.. RowKey.End, .. Key], RecordCodec.Encode(plain)));
    }

    void IStorePort.Respond(object caller, WorkResponse answer) => _replies.Add((ReplicaReply)answer.Message);

    void IStorePort.DrainSoon()
    {
        // Each test drains when it chooses.
    }

    void IStorePort.Commit(WriteBatch batch)
    {
        _note = batch.Note.ToArray();
        batch.Note = default;
        _stored = _engine.CommitAsync(batch);
    }

    void IStorePort.WriteMetadata(Action write, Action<Exception?> completed)
    {
        // The write that needs it stays parked.
    }

    void IStorePort.Fetch(byte[] rowKey) => _diskReads++;

    bool IStorePort.TryRead(object caller, ulong number, ReplicaRead read, byte[] rowKey, ulong purgeNumber)
    {
        _diskReads++;
        return true;
    }

    void IStorePort.Drop(RangeDropRequest drop) => throw new NotSupportedException();

    void IStorePort.Ingest(IIngestion ingestion) => throw new NotSupportedException();

    bool IStorePort.TryReadInBackground(Func<ReplicaReply> read, Action<ReplicaReply> completed) => throw new NotSupportedException();

    void IStorePort.Scan(object caller, ulong number, ReplicaScan scan) => throw new NotSupportedException();

    void IStorePort.ScanKeys(object caller, ulong number, ReplicaKeyScan scan) => throw new NotSupportedException();

    void IStorePort.Report(string what, Exception failure) => Assert.Fail($"{what}: {failure}");

    private RecordMerge MergeOf(ulong replica) => new(new ReplicaId(replica), new WholeEpoch(1, () => 2), new HybridLogicalClock(_time));

    /// <summary>The record after a replica has coordinated a write that replaces another record.</summary>
    private Record Write(ulong replica, Record? before, WriteRequest? write = null)
    {
        write ??= new Put("cart", new string('x', 2_000)) { WriteId = _writeIds.Next() };
        var request = new AssignDotRequest { Write = write, Supersedes = before?.Vector ?? VersionVector.Empty };
        return MergeOf(replica).AssignDot(before, request).Record!;
    }

    private Record StoredRecord() => RecordCodec.Decode(_engine.Get(RowKey.Of(Key))!.Value);

    private Task<ulong> PutAsync(Record record)
    {
        var batch = new WriteBatch();
        batch.Put(RowKey.Of(Key), RecordCodec.Encode(record));
        return _engine.CommitAsync(batch);
    }

    private async Task FlushAsync(Record record)
    {
        await PutAsync(record);
        await _engine.FlushAsync();
    }

    private async Task StoreAsync(Record record, long replacedExpiry = 0)
    {
        var readsBefore = _diskReads;
        Handle(new ReplicaStore(Key, RecordCodec.Encode(record)) { ReplacedExpiry = replacedExpiry });
        _replica.Drain();
        if (_diskReads > readsBefore)
        {
            _replica.OnRowsFetched([new FetchedRow(RowKey.Of(Key), _engine.Get(RowKey.Of(Key)))]);
            _replica.Drain();
        }

        await _stored;
        _replica.OnCommitCompleted(null);
    }

    private void Handle(ReplicaRequest request) => _replica.Handle(this, new ReplicaWork(0, request, long.MaxValue));
}
