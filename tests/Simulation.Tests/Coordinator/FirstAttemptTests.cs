using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class FirstAttemptTests
{
    [Fact]
    public void Retry_should_supersede_only_the_earlier_versions_that_a_first_attempt_would()
    {
        var read = VersionOf(replica: 1);
        var later = VersionOf(replica: 2);
        var unread = VersionOf(replica: 3);
        var whole = VersionVector.Empty.With(read.Dot).With(later.Dot);
        var stored = new Protocol.Record(whole.With(unread.Dot), [read, later, unread]);

        var past = FirstAttempt.PastWithout([later], stored, whole, context: null);

        Assert.Equal(VersionVector.Empty.With(read.Dot), past);
    }

    private static Sibling VersionOf(ulong replica) => new()
    {
        Dot = new Dot(new VersionActor(new ReplicaId(replica), 1), 1),
        WriteId = new WriteId(Guid.Empty, replica),
        Timestamp = HybridTimestamp.Of(1),
    };
}
