using Akka.TestKit.Xunit2;

namespace AkkaKv.Node.Tests;

public sealed class SenderTableTests() : TestKit(ActorTests.Hocon)
{
    private readonly SenderTable _senders = new();

    [Fact]
    public void Request_number_should_identify_its_sender()
    {
        var first = CreateTestProbe().Ref;
        var second = CreateTestProbe().Ref;
        var firstMark = SenderMark.Of(_senders.Register(first), 7);
        var secondMark = SenderMark.Of(_senders.Register(second), 7);

        Assert.Equal(first, _senders.SenderOf(firstMark | 42));
        Assert.Equal(second, _senders.SenderOf(secondMark | 42));
        Assert.Null(_senders.SenderOf(SenderMark.Of(2, 7) | 42));
    }

    [Fact]
    public void Restarted_actor_should_keep_its_index_and_receive_each_message_once()
    {
        Assert.Equal(_senders.Register(TestActor), _senders.Register(TestActor));

        _senders.TellAll("first", TestActor);
        _senders.TellAll("second", TestActor);
        ExpectMsg("first");
        ExpectMsg("second");
    }
}
