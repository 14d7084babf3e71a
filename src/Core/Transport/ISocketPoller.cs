using System.Net.Sockets;

namespace AkkaKv.Protocol;

/// <summary>A socket that an <see cref="EventLoop"/> reads and writes. The loop calls it only on its own thread.</summary>
internal interface ILoopSocket
{
    /// <summary>The socket, in non-blocking mode.</summary>
    Socket Socket { get; }

    /// <summary>
    /// Called when data has arrived or the connection has ended (<paramref name="canRead"/>), or the socket is writable
    /// (<paramref name="canSend"/>).
    /// </summary>
    void Ready(bool canRead, bool canSend);

    /// <summary>Sends the data written during this event loop iteration.</summary>
    void EndIteration();
}

/// <summary>Waits for the sockets of an <see cref="EventLoop"/>.</summary>
/// <remarks>Only the loop's thread calls it, except for <see cref="Wake"/>.</remarks>
internal interface ISocketPoller : IDisposable
{
    /// <summary>Watches a socket for incoming data.</summary>
    void Add(ILoopSocket socket);

    /// <summary>Stops watching a socket.</summary>
    void Remove(ILoopSocket socket);

    /// <summary>Sets whether an added socket is watched for incoming data, and for free space in its send buffer.</summary>
    /// <remarks>A connection that has failed may be reported as readable even if it is not watched for incoming data.</remarks>
    void Watch(ILoopSocket socket, bool wantsRead, bool wantsWrite);

    /// <summary>Waits, then calls <see cref="ILoopSocket.Ready"/> on each socket that is ready.</summary>
    /// <param name="milliseconds">How long to wait for a socket or for <see cref="Wake"/>; -1 for no limit.</param>
    void Wait(int milliseconds);

    /// <summary>Interrupts the current or next wait. Thread-safe; does nothing once the poller is disposed.</summary>
    void Wake();
}
