using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class LaneUploadsTests
{
    private readonly MemoryAccountant _memory = new(Transact.MaximumBytes);

    [Fact]
    public void Running_transaction_should_keep_its_memory_after_its_lane_has_closed()
    {
        var lane = new LaneUploads(_memory);
        Assert.True(lane.TryBegin(1, TransactionLimits.MaximumRequestBytes, now: 0));

        using (lane.Complete(1)!.Retain())
        {
            lane.ReleaseAll();
            Assert.False(new LaneUploads(_memory).TryBegin(1, Transact.MaximumBytes, now: 0));
        }

        Assert.Equal(0, _memory.Used);
    }

    [Fact]
    public void Abandoned_upload_should_return_its_memory()
    {
        var lane = new LaneUploads(_memory);
        Assert.True(lane.TryBegin(1, Transact.MaximumBytes, now: 0));
        Assert.True(lane.TryBegin(2, Transact.MaximumBytes, now: 0));
        lane.ReleaseAbandoned(partialNumber: 2);
        Assert.Equal(Transact.MaximumBytes, _memory.Used);

        lane.ReleaseAbandoned(partialNumber: null);

        Assert.Equal(0, _memory.Used);
    }
}
