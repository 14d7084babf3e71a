using Akka.Actor;
using Akka.Configuration;
using Akka.Remote;
using Akka.Remote.Transport;
using Google.Protobuf;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class OutgoingConnectionsTests
{
    [Fact]
    public async Task Connection_should_be_closed_only_after_its_grace_period_and_then_reopen()
    {
        using var one = System("one");
        using var other = System("other");
        var heard = new Inbox();
        var address = ((ExtendedActorSystem)other).Provider.DefaultAddress;
        other.ActorOf(Props.Create(() => new Listener(heard)), "listener");
        var listener = one.ActorSelection(new RootActorPath(address) / "user" / "listener");
        var lost = new Inbox();
        one.EventStream.Subscribe(one.ActorOf(Props.Create(() => new Listener(lost))), typeof(DisassociatedEvent));
        var connections = OutgoingConnections.Of(one);
        var time = new FakeTimeProvider();
        connections.Time = time;
        Assert.False(connections.Close(address.Host, address.Port));
        listener.Tell("first");
        await Eventually.HoldsAsync(() => heard.Last is "first", "the first message has come");

        Assert.False(connections.CloseUnlessNew(address.Host, address.Port));
        time.Advance(TimeSpan.FromSeconds(5));
        Assert.True(connections.CloseUnlessNew(address.Host, address.Port));

        await Eventually.HoldsAsync(() => lost.Last is DisassociatedEvent, "the loss of the connection is known");
        await Eventually.HoldsAsync(
            () =>
            {
                listener.Tell("second");
                return heard.Last is "second";
            },
            "another connection carries messages");
    }

    [Theory]
    [InlineData("tcp://other@127.0.0.1:4053", true)]
    [InlineData("tcp://other@127.0.0.1:4054", false)]
    [InlineData("tcp://third@127.0.0.1:4053", false)]
    public async Task New_connection_should_close_the_previous_one_to_the_same_address(string secondAddress, bool closesFirst)
    {
        using var one = System("one");
        var transport = new OutgoingConnections.Adapter(new FakeTransport(), OutgoingConnections.Of(one));

        var first = (FakeConnection)await transport.Associate(Address.Parse("tcp://other@127.0.0.1:4053"));
        var second = (FakeConnection)await transport.Associate(Address.Parse(secondAddress));

        Assert.Equal(closesFirst, first.IsClosed);
        Assert.False(second.IsClosed);
    }

    private static ActorSystem System(string name) => ActorSystem.Create(name, ConfigurationFactory.ParseString("""
        akka {
          actor.provider = remote
          stdout-loglevel = OFF
          loglevel = OFF
          remote {
            retry-gate-closed-for = 100ms
            dot-netty.tcp { hostname = "127.0.0.1", port = 0, applied-adapters = ["akkakv"] }
            adapters.akkakv = "AkkaKv.Node.OutgoingConnectionsAdapter,AkkaKv.Node"
          }
        }
        """));

    private sealed class FakeTransport : Transport
    {
        public override Task<AssociationHandle> Associate(Address remoteAddress) =>
            Task.FromResult<AssociationHandle>(new FakeConnection(remoteAddress));

        public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen() => throw new NotSupportedException();

        public override bool IsResponsibleFor(Address remote) => true;

        public override Task<bool> Shutdown() => Task.FromResult(true);
    }

    private sealed class FakeConnection(Address remote) : AssociationHandle(Address.AllSystems, remote)
    {
        public bool IsClosed { get; private set; }

        public override bool Write(ByteString payload) => !IsClosed;

        [Obsolete("Akka requires this override, but callers must pass a reason.")]
        public override void Disassociate() => IsClosed = true;
    }

    private sealed class Inbox
    {
        public volatile object? Last;
    }

    private sealed class Listener : ReceiveActor
    {
        public Listener(Inbox inbox) => ReceiveAny(message => inbox.Last = message);
    }
}
