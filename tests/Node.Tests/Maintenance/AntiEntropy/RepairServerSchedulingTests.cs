using AkkaKv.Protocol;
using AkkaKv.Storage;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class RepairServerSchedulingTests
{
    private static readonly RepairRange Everything = new(0, 65_536, 16);
    private static readonly TimeSpan ScanTime = TimeSpan.FromMilliseconds(5);

    [Theory]
    [InlineData(true, nameof(WorkClass.Repair))]
    [InlineData(false, nameof(WorkClass.Move))]
    public async Task Reading_leaves_should_count_as_a_move_only_on_a_previous_owner(bool isOwner, string work) =>
        Assert.Equal(ScanTime, (await ServeAsync(new LeafQuery(Everything, [0], 0, 10), isOwner)).TimeOf(Enum.Parse<WorkClass>(work)));

    [Fact]
    public async Task Checking_the_offer_of_a_handoff_should_count_as_a_move() =>
        Assert.Equal(ScanTime, (await ServeAsync(new EntryOffer(Everything, [1], [1]), isOwner: true)).TimeOf(WorkClass.Move));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Both_sides_of_a_range_hint_should_count_as_a_recovery_and_skip_the_read_limit(bool isSender)
    {
        var time = new FakeTimeProvider();
        var (scheduler, replica) = (new BackgroundScheduler(null, time), new EmptyReplica(time));
        var server = new RepairServer(tree: null, replica, replica, replica)
        {
            Scheduler = scheduler,
            IsReplayingHints = isSender,
            IsBehind = _ => !isSender,
        };
        RepairRequest request = isSender ? new LeafQuery(Everything, [0], 0, 10) : new EntryOffer(Everything, [1, 2, 3], [1, 2, 3]);

        Assert.IsNotType<ReplicaRefusal>(await server.AskAsync(request, CancellationToken.None));

        // One scan serves all tokens of the offer.
        Assert.Equal((ScanTime, 0), (scheduler.TimeOf(WorkClass.Recovery), replica.Charges));
    }

    private static async Task<BackgroundScheduler> ServeAsync(RepairRequest request, bool isOwner)
    {
        var time = new FakeTimeProvider();
        var (scheduler, replica) = (new BackgroundScheduler(null, time), new EmptyReplica(time));
        var server = new RepairServer(tree: null, replica, replica, replica) { Scheduler = scheduler, IsOwner = _ => isOwner };
        Assert.IsNotType<ReplicaRefusal>(await server.AskAsync(request, CancellationToken.None));
        return scheduler;
    }

    private sealed class EmptyReplica(FakeTimeProvider time) : IReplicaRows, IRecordWriter, IRateLimiter
    {
        public int Charges { get; private set; }

        public IEnumerable<StorageRow> Scan(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until)
        {
            time.Advance(ScanTime);
            return [];
        }

        public ReadOnlyMemory<byte>? Get(ReadOnlyMemory<byte> rowKey) => null;

        public Task<ReplicaReply> StoreAsync(ReplicaStore store, long ringEpoch, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public ValueTask SpendAsync(long bytes, CancellationToken cancellation)
        {
            Charges++;
            return ValueTask.CompletedTask;
        }
    }
}
