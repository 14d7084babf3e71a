using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Cli.Tests;

public sealed class PortProbeTests
{
    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("0.0.0.0")]
    public void Port_with_a_listener_should_be_busy(string address)
    {
        using var server = Bound(IPAddress.Parse(address));
        server.Listen();

        Assert.True(PortProbe.AcceptsConnections(PortOf(server)));
        Assert.Equal(SocketError.AddressAlreadyInUse, Assert.Throws<SocketException>(() => PortProbe.Bind(PortOf(server))).SocketErrorCode);
    }

    [Fact]
    public void Port_without_a_listener_should_accept_no_connections()
    {
        using var reservation = Bound(IPAddress.Loopback);

        Assert.False(PortProbe.AcceptsConnections(PortOf(reservation)));
    }

    private static Socket Bound(IPAddress address)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(address, 0));
        return socket;
    }

    private static int PortOf(Socket socket) => ((IPEndPoint)socket.LocalEndPoint!).Port;
}
