using System.Net.Sockets;

namespace AkkaKv.Protocol;

/// <summary>A socket that an <see cref="EventLoop"/> reads and writes. The loop calls it only on its own thread.</summary>
internal interface ILoopSocket
{
    /// <summary>The socket, in non-blocking mode.</summary>
    Socket Socket { get; }

    /// <summary>
    /// Data has arrived or the connection has ended (<paramref name="canRead"/>), or the send buffer has room (<paramref name="canSend"/>).
    /// </summary>
    void Ready(bool canRead, bool canSend);

    /// <summary>The turn ends: the socket sends what the turn has written.</summary>
    void EndTurn();
}

/// <summary>Waits for the sockets of an <see cref="EventLoop"/>.</summary>
/// <remarks>Only the loop's thread calls it, except for <see cref="Wake"/>.</remarks>
internal interface ISocketPoller : IDisposable
{
    /// <summary>Watches a socket for incoming data.</summary>
    void Add(ILoopSocket socket);

    /// <summary>Stops watching a socket.</summary>
    void Remove(ILoopSocket socket);

    /// <summary>Sets whether a socket is also watched for room in its send buffer.</summary>
    void WatchRoom(ILoopSocket socket, bool isWanted);

    /// <summary>Waits, and calls <see cref="ILoopSocket.Ready"/> of the sockets that are ready.</summary>
    /// <param name="milliseconds">How long to wait for a socket or for <see cref="Wake"/>; -1 for no limit.</param>
    void Wait(int milliseconds);

    /// <summary>Ends the current wait, or the next one. Any thread may call; does nothing once the poller is disposed.</summary>
    void Wake();
}
