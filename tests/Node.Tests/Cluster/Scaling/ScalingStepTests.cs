using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class ScalingStepTests
{
    private static readonly RingDocument Three = Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3));

    [Fact]
    public void Stop_should_fail_if_the_node_has_joined_a_newer_ring()
    {
        var step = ScalingStep.Resize([new NodeGroup(new NodeNames("n", FirstSuffix: 1), 4)], [3], "n4 was withdrawn");

        Assert.Equal(Three.Epoch + 1, step.RingUpdate!(Three)!.Epoch);
        Assert.Throws<RingChangeException>(() => step.RingUpdate(RingChange.Apply(Three, [new JoinEdit(Rings.CardOf(4))])));
    }

    [Fact]
    public void Recorded_stop_and_limits_should_survive_encoding()
    {
        var recorded = ScalingStep.RecordStops([Three.Members[2]]).RingUpdate!(Three)! with { NodeLimits = new NodeLimits(6, 12) };

        var decoded = RingCodec.Decode(RingCodec.Encode(recorded));

        Assert.Equal([false, false, true], decoded.Members.Select(member => member.IsStopped));
        Assert.Equal(new NodeLimits(6, 12), decoded.NodeLimits);
    }
}
