using System.Runtime.CompilerServices;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A new owner streams a partition from one source, and exchanges only the differences with the other.</summary>
public sealed class MultiSourcePullTests : IRowSource, IRegisterSettler
{
    private const int Bits = 10;

    private static readonly ReplicaId First = new(1), Second = new(2);
    private static readonly RepairRange Everything = new(0, 1 << Bits, Bits);

    private readonly Dictionary<ReplicaId, MemoryReplica> _sources = new() { [First] = new(Bits, 1), [Second] = new(Bits, 2) };
    private readonly MemoryReplica _receiver = new(Bits, 1);
    private readonly List<string> _settled = [];
    private int _streamedRows;
    private bool _hasTrees = true;
    private bool _isSecondFenced = true;

    public MultiSourcePullTests()
    {
        for (var number = 0; number < 500; number++)
        {
            if (number != 7) _sources[First].Set(Key(number), Written(number));
            if (number != 8) _sources[Second].Set(Key(number), Written(number));
        }
    }

    [Theory]
    [InlineData(true, 499)]
    [InlineData(false, 998)]
    public async Task Second_source_should_be_streamed_only_if_its_tree_cannot_be_compared(bool hasTrees, int streamedRows)
    {
        _hasTrees = hasTrees;
        await PullAsync();
        Assert.Equal((500, streamedRows), (_receiver.Keys.Count(), _streamedRows));
    }

    /// <summary>The receiver got the register from repair, so the exchange finds no difference. The key must be settled anyway.</summary>
    [Fact]
    public async Task Strong_key_and_floor_of_the_second_source_should_not_be_missed()
    {
        var register = RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(3, 1), new Register()));
        _sources[Second].SetRow("lock"u8.ToArray(), register);
        _receiver.SetRow("lock"u8.ToArray(), register);
        _sources[Second].Side.AdoptFloor(Everything, new RegisterFloor(4, 5, 6));
        await PullAsync();
        Assert.Equal(["lock"], _settled);
        Assert.Equal(new RegisterFloor(4, 5, 6), _receiver.Side.Purges.FloorOf(TokenRange.All));
    }

    [Fact]
    public async Task Source_should_not_be_compared_before_it_has_the_ring_with_the_move()
    {
        _isSecondFenced = false;
        await Assert.ThrowsAsync<RefusalException>(PullAsync);
        Assert.Null(_receiver.Of(Key(7)));
    }

    [Fact]
    public async Task Tombstone_of_the_second_source_should_arrive_during_a_purge()
    {
        _sources[Second].Set(Key(7), Written(7, isDeleted: true));
        _receiver.Side.Purges.Adopt(TokenRange.All, 3);
        await PullAsync();
        Assert.NotNull(_receiver.Of(Key(7)));
    }

    [Fact]
    public async Task Former_owner_should_send_only_the_records_that_an_owner_lacks()
    {
        var (former, owner) = (_sources[First], _sources[Second]);
        var link = new MemoryLink(owner, new Random(1));
        var report = await PartitionExchange.RunAsync(former.Side, link, former, Everything, ExchangeMode.Push, default);
        Assert.Equal((1, 0), (report.RecordsSent, report.RecordsReceived));
        Assert.Equal((500, 499), (owner.Keys.Count(), former.Keys.Count()));
        Assert.InRange(link.Bytes, 1, 1500);
    }

    async IAsyncEnumerable<ReplicaRows> IRowSource.ReadAsync(
        ReplicaId source, RowStreamRequest request, [EnumeratorCancellation] CancellationToken cancellation)
    {
        Assert.Equal(7, request.FenceEpoch);
        if (source == Second && !_isSecondFenced) throw new RefusalException(new ReplicaRefusal(RefusalReason.StaleRing, "not yet"));
        foreach (var frame in FrameScan.Frames(_sources[source], _sources[source].Side.Purges, request))
        {
            _streamedRows += frame.Rows.Length;
            yield return frame;
        }
    }

    Task IRegisterSettler.SettleAsync(IReadOnlyCollection<ReadOnlyMemory<byte>> keys, CancellationToken cancellation)
    {
        _settled.AddRange(keys.Select(key => Encoding.UTF8.GetString(key.Span)));
        return Task.CompletedTask;
    }

    private Task<PullProgress> PullAsync()
    {
        var loader = new BulkLoader(_receiver, _receiver.Side.Purges);
        var copy = new RangeCopy(this, SendAsync, _receiver.Side, loader, _receiver, TimeProvider.System) { FrameBytes = 1000 };
        return new PartitionPull(PullProgress.Begin(0, 7), copy, this, Everything, _ => { }).RunAsync([First, Second], default);
    }

    private Task<ReplicaReply> SendAsync(ReplicaId source, ReplicaRequest request, CancellationToken cancellation) => _hasTrees
        ? _sources[source].Side.AskAsync((RepairRequest)request, cancellation)
        : Task.FromResult<ReplicaReply>(new ReplicaRefusal(RefusalReason.TreeNotReady, "no tree"));

    private static byte[] Key(int number) => Encoding.UTF8.GetBytes($"key-{number}");

    private static Record Written(int number, bool isDeleted = false) => Record.Write(null, VersionVector.Empty, new Sibling
    {
        Dot = new Dot(new VersionActor(First, 1), 1),
        WriteId = new WriteId(Guid.Empty, (ulong)number + 1),
        Timestamp = new HybridTimestamp(1),
        Value = isDeleted ? default : Key(number),
        IsTombstone = isDeleted,
    });
}
