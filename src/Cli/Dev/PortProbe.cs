using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Cli;

/// <summary>Checks that a loopback port is free.</summary>
internal static class PortProbe
{
    /// <summary>Binds a port and releases it again. Returns the port, which the operating system chooses if it is 0.</summary>
    /// <exception cref="SocketException">The port is in use, or cannot be opened.</exception>
    public static int Bind(int port)
    {
        // Do not listen. A process that another thread starts inherits the socket until its exec, and would keep the port busy.
        using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        probe.Bind(new IPEndPoint(IPAddress.Loopback, port));
        return ((IPEndPoint)probe.LocalEndPoint!).Port;
    }
}
