using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Cli;

/// <summary>Checks that a loopback port is free.</summary>
internal static class PortProbe
{
    /// <summary>A local listener accepts at once, but Windows takes seconds to report that there is none.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromMilliseconds(50);

    /// <summary>Binds a port and releases it again. Returns the port, which the operating system chooses if it is 0.</summary>
    /// <exception cref="SocketException">The port is in use, or cannot be opened.</exception>
    public static int Bind(int port)
    {
        // Other systems let a socket bind 127.0.0.1 beside a listener on all addresses. The node would then take its local connections.
        if (port != 0 && !OperatingSystem.IsLinux() && AcceptsConnections(port))
            throw new SocketException((int)SocketError.AddressAlreadyInUse);

        // Do not listen. A process that another thread starts inherits the socket until its exec, and would keep the port busy.
        using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        probe.Bind(new IPEndPoint(IPAddress.Loopback, port));
        return ((IPEndPoint)probe.LocalEndPoint!).Port;
    }

    /// <summary>True if some process accepts loopback connections on a port.</summary>
    public static bool AcceptsConnections(int port)
    {
        using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { Blocking = false };
        try
        {
            probe.Connect(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress
                && probe.Poll(ConnectTimeout, SelectMode.SelectWrite)
                && probe.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error) is 0;
        }
    }
}
