using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace AkkaKv.Node.Tests;

/// <summary>Nodes connect and listen over both address families.</summary>
public sealed class DualStackConnectorTests
{
    private static readonly Address Peer = new("tcp", "akkakv", "peer.test", 4053);

    [Theory]
    [InlineData("peer.test", "peer.test")]
    [InlineData("[::1]", "peer.test [::1]")]
    public async Task Connection_should_fall_back_to_IPv6_and_keep_the_name_of_the_peer(string reachable, string attempts)
    {
        var transport = new FakeTransport(reachable);

        var connection = await DualStackConnector.AssociateAsync(transport, Peer, Resolver(IPAddress.Loopback, IPAddress.IPv6Loopback));

        Assert.Equal(attempts, string.Join(' ', transport.Attempts));
        Assert.Equal(Peer, connection.RemoteAddress);
    }

    [Fact]
    public async Task Name_without_an_IPv6_address_should_keep_the_first_error()
    {
        var error = await Assert.ThrowsAsync<InvalidAssociationException>(
            () => DualStackConnector.AssociateAsync(new FakeTransport("[::1]"), Peer, Resolver(IPAddress.Loopback)));

        Assert.Equal("peer.test is unreachable", error.Message);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Wildcard_host_should_accept_both_families_on_every_port()
    {
        using var directory = new TempDirectory();
        var (akka, lanes) = (LoopbackPorts.Reserve(), LoopbackPorts.Reserve());
        await using var node = new TestNode("n1", directory.Path, akka, [akka], OneNode.Hocon + FormattableString.Invariant($$"""
            akkakv.remote { host = "*", public-host = "127.0.0.1" }
            akkakv { http.host = "*", lanes.port = {{lanes}}, security { allow-plaintext = on, allow-anonymous = on } }
            """));
        await node.StartAndServeAsync();

        foreach (var address in new[] { IPAddress.Loopback, IPAddress.IPv6Loopback }.Where(HttpAddresses.IsOwn))
        {
            foreach (var port in new[] { akka, lanes, node.Running.HttpAddress.Port })
            {
                using var client = new TcpClient(address.AddressFamily);
                await client.ConnectAsync(address, port);
                Assert.True(client.Connected);
            }
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Akka_client_should_reach_a_node_over_IPv6_if_the_machine_has_it()
    {
        using var directory = new TempDirectory();
        var address = HttpAddresses.IsOwn(IPAddress.IPv6Loopback) ? IPAddress.IPv6Loopback : IPAddress.Loopback;
        var contact = new IPEndPoint(address, LoopbackPorts.Reserve());
        await using var node = new TestNode("n1", directory.Path, contact.Port, [contact.Port], OneNode.Hocon + $$"""
            akkakv { remote.host = "{{address}}", cluster.seed-nodes = ["{{contact}}"] }
            """);
        await node.StartAndServeAsync();
        var options = new Protocol.AkkaKvClientOptions { Timeout = Eventually.Limit };
        await using var kv = Protocol.AkkaKvClient.Connect([contact.ToString()], options, address.ToString());

        await kv.PutAsync("name", "john");

        Assert.Equal("john", await kv.GetValueAsync<string>("name"));
    }

    private static Func<string, Task<IPAddress[]>> Resolver(params IPAddress[] addresses) => _ => Task.FromResult(addresses);

    private sealed class FakeTransport(string reachable) : Transport
    {
        public List<string?> Attempts { get; } = [];

        public override Task<AssociationHandle> Associate(Address remoteAddress)
        {
            Attempts.Add(remoteAddress.Host);
            return remoteAddress.Host == reachable
                ? Task.FromResult<AssociationHandle>(new FakeHandle(remoteAddress))
                : throw new InvalidAssociationException($"{remoteAddress.Host} is unreachable");
        }

        public override bool IsResponsibleFor(Address remote) => true;

        public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen() => throw new NotSupportedException();

        public override Task<bool> Shutdown() => throw new NotSupportedException();
    }

    private sealed class FakeHandle(Address remote) : AssociationHandle(new Address("tcp", "akkakv", "self.test", 4053), remote)
    {
        public override bool Write(ByteString payload) => throw new NotSupportedException();

        [Obsolete("Akka's overload with a reason calls this method.")]
        public override void Disassociate() => throw new NotSupportedException();
    }
}
