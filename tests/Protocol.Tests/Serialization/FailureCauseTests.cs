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
}
