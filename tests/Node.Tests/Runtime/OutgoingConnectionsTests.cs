using Akka.Actor;
using Akka.Configuration;
using Akka.Remote;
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

    private sealed class Inbox
    {
        public volatile object? Last;
    }

    private sealed class Listener : ReceiveActor
    {
        public Listener(Inbox inbox) => ReceiveAny(message => inbox.Last = message);
    }
}
