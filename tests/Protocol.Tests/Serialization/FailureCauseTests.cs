using Kind = AkkaKv.Protocol.Wire.Failure.Types.Kind;

namespace AkkaKv.Protocol.Tests;

public sealed class FailureCauseTests
{
    [Fact]
    public void Outage_and_cause_code_should_not_depend_on_the_text()
    {
        RequestFailure[] failures =
        [
            new NotEnoughReplicas(2, 1) { Cause = "Reworded.", Outage = "n2 is down." },
            new NotEnoughReplicas(2, 1) { Cause = "Reworded.", CauseCode = CauseCode.UnavailableReceipt },
            new RequestTimeout(0, 0) { Cause = "Reworded.", CauseCode = CauseCode.ExpiredWriteId },
            new BadRequest("Reworded.") { CauseCode = CauseCode.StampAhead },
        ];

        Assert.All(failures, failure => Assert.Equal(failure, ProtocolCodec.Decode(MessageKind.Failure, ProtocolCodec.Encode(failure))));
    }

    /// <summary>The texts are those that earlier releases send and compare.</summary>
    [Theory]
    [InlineData("NotEnoughReplicas", "A replica is read-only, which usually means that its disk is full.", 1)]
    [InlineData("NotEnoughReplicas", "The replicas that store the result of this write ID are down, so use a new write ID.", 2)]
    [InlineData("Timeout", "The write ID is too old for the cluster to know the result.", 3)]
    [InlineData("Timeout", "The transaction has committed, but a restore may have replaced its writes.", 4)]
    [InlineData("BadRequest", "The write ID's timestamp is more than a day in the future. Correct the client's clock.", 5)]
    [InlineData("Timeout", "The key is locked.", 0)]
    public void Cause_from_an_earlier_release_should_be_recognized_by_its_text(string kind, string text, int code)
    {
        var wire = new Wire.Failure { Kind = Enum.Parse<Kind>(kind) };
        if (wire.Kind == Kind.BadRequest) wire.Text = text;
        else wire.Version = text;

        Assert.Equal((CauseCode)code, FailureCodec.FromWire(wire).CauseCode);
    }

    [Theory]
    [InlineData("The key is strong. These nodes are down or unreachable: n2, n3.", "These nodes are down or unreachable: n2, n3.")]
    [InlineData("Of the key's owners, n2 and n3 are down or unreachable.", "")]
    public void Outage_from_an_earlier_release_should_be_recognized_by_its_text(string cause, string outage)
    {
        var failure = FailureCodec.FromWire(new Wire.Failure { Kind = Kind.NotEnoughReplicas, Version = cause });

        Assert.Equal(outage, Assert.IsType<NotEnoughReplicas>(failure).Outage);
    }
}
