using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>The replica that assigns the dot rechecks a write's condition.</summary>
public class CheckedWriteTests
{
    private readonly RecordMerge _merge =
        new(new ReplicaId(1), new WholeEpoch(1, () => 2), new HybridLogicalClock(new FakeTimeProvider()));

    private ulong _writes;

    [Fact]
    public void Write_checked_against_an_older_record_should_be_rejected()
    {
        var first = _merge.AssignDot(null, AssignDot(null)).Record!;
        Assert.Equal(RefusalReason.Changed, _merge.AssignDot(first, AssignDot(null)).Refusal!.Reason);
        var second = _merge.AssignDot(first, AssignDot(first)).Record!;
        Assert.Equal(RefusalReason.Changed, _merge.AssignDot(second, AssignDot(first)).Refusal!.Reason);
        Assert.Single(_merge.AssignDot(second, AssignDot(second)).Record!.Siblings);
    }

    [Fact]
    public void Write_checked_against_a_newer_record_should_be_applied()
    {
        var held = _merge.AssignDot(null, AssignDot(null)).Record!;
        var elsewhere = new RecordMerge(new ReplicaId(2), new WholeEpoch(1, () => 2), new HybridLogicalClock(new FakeTimeProvider()));
        var seen = elsewhere.AssignDot(held, AssignDot(held)).Record!;
        Assert.Single(_merge.AssignDot(held, AssignDot(seen)).Record!.Siblings);
    }

    [Fact]
    public void Retry_of_a_checked_write_should_be_recognized_and_not_rejected()
    {
        var dotRequest = AssignDot(null);
        var held = _merge.AssignDot(null, dotRequest).Record!;
        var again = _merge.AssignDot(held, dotRequest with { Write = dotRequest.Write with { WriteId = dotRequest.Write.WriteId!.Value.AsRetry() } });
        Assert.Null(again.Refusal);
        Assert.Equal(held.Vector, again.Record!.Vector);
        Assert.Equal(held.Siblings.Single(), Assert.Single(again.Record.Siblings));
    }

    private AssignDotRequest AssignDot(Protocol.Record? seen) => new()
    {
        Write = new Put("k", "v") { WriteId = new WriteId(Guid.Empty, ++_writes) },
        Supersedes = seen?.Vector ?? VersionVector.Empty,
        Observed = new Observations(seen),
        IsConditional = true,
    };
}
