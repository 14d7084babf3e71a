namespace AkkaKv.Protocol;

/// <summary>Waits for the sockets of an <see cref="EventLoop"/>.</summary>
/// <remarks>Only the loop's thread calls it, except for <see cref="Wake"/>.</remarks>
internal interface ISocketPoller : IDisposable
{
    /// <summary>Watches a socket for incoming data.</summary>
    void Add(SocketPump socket);

    /// <summary>Stops watching a socket.</summary>
    void Remove(SocketPump socket);

    /// <summary>Sets whether an added socket is watched for incoming data, and for free space in its send buffer.</summary>
    /// <remarks>A connection that has failed may be reported as readable even if it is not watched for incoming data.</remarks>
    void Watch(SocketPump socket, bool wantsRead, bool wantsWrite);

    /// <summary>Waits until a socket is ready.</summary>
    /// <param name="milliseconds">How long to wait for a socket or for <see cref="Wake"/>; -1 for no limit.</param>
    void Wait(int milliseconds);

    /// <summary>Calls <see cref="SocketPump.Ready"/> on each socket that the last wait found ready.</summary>
    void Dispatch();

    /// <summary>Interrupts the current or next wait. Thread-safe; does nothing once the poller is disposed.</summary>
    void Wake();
}
