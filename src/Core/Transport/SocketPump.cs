using System.Net.Sockets;

namespace AkkaKv.Protocol;

/// <summary>The protocol side of a <see cref="SocketPump"/>. It owns the buffers, so the pump copies nothing.</summary>
internal interface ISocketHandler
{
    /// <summary>Input has arrived or ended. The handler must receive it or stop reading.</summary>
    void OnReadable();

    /// <summary>The handler may send. Called at the end of an iteration that scheduled a flush or unblocked the socket.</summary>
    void OnWritable();

    /// <summary>Called once, with the socket's error or the reason passed to <see cref="SocketPump.Close"/>.</summary>
    void OnClosed(Exception? reason);
}

/// <summary>Reads and writes a non-blocking socket on an event loop, and closes it if it fails. Used only on that loop.</summary>
internal sealed class SocketPump(Socket socket, EventLoop loop, ISocketHandler handler)
{
    private (bool Read, bool Write) _watched = (true, false);
    private bool _isStarted;
    private bool _isFlushScheduled;

    public Socket Socket => socket;

    /// <summary>May change only while the pump is stopped.</summary>
    public EventLoop Loop { get; set; } = loop;

    public bool IsClosed { get; private set; }

    /// <summary>False if the socket is closed, or is waiting for space in its send buffer.</summary>
    public bool CanSend => !IsClosed && !_watched.Write;

    /// <exception cref="IOException">The loop cannot watch the socket.</exception>
    public void Start()
    {
        if (_isStarted || IsClosed) return;
        Loop.Add(this);
        _isStarted = true;
        if (_watched != (true, false)) Loop.Watch(this, _watched.Read, _watched.Write);
    }

    /// <summary>Removes the socket from the loop without closing it.</summary>
    public void Stop()
    {
        if (_isStarted) Loop.Remove(this);
        _isStarted = false;
    }

    public void SetReading(bool isReading) => Watch(isReading, _watched.Write);

    /// <summary>Suspends sending until a later poll finds space in the send buffer.</summary>
    public void PauseSending() => Watch(_watched.Read, write: true);

    public void ScheduleFlush()
    {
        if (_isFlushScheduled || IsClosed) return;
        _isFlushScheduled = true;
        Loop.FlushAtIterationEnd(this);
    }

    /// <summary>Returns the number of bytes; 0 at the end of the input, and -1 if there are none or the socket has failed.</summary>
    public int Receive(Span<byte> buffer)
    {
        var count = socket.Receive(buffer, SocketFlags.None, out var error);
        if (error == SocketError.Success) return count;
        if (error != SocketError.WouldBlock) Fail(error);
        return -1;
    }

    /// <summary>Returns the number of bytes that the socket accepted. Check <see cref="CanSend"/> before sending more.</summary>
    public int Send(ReadOnlySpan<byte> bytes) => CheckSend(socket.Send(bytes, SocketFlags.None, out var error), error);

    public int Send(List<ArraySegment<byte>> segments) => CheckSend(socket.Send(segments, SocketFlags.None, out var error), error);

    /// <summary>Closes the socket. A reset also frees the kernel's buffer, and tells the peer that output was lost.</summary>
    public void Close(Exception? reason, bool reset = false)
    {
        if (IsClosed) return;
        IsClosed = true;
        Stop();
        if (reset) socket.Close(timeout: 0);
        else socket.Dispose();
        handler.OnClosed(reason);
    }

    /// <summary>Tells the peer that the output is complete.</summary>
    public void Shutdown(SocketShutdown direction)
    {
        try
        {
            if (!IsClosed) socket.Shutdown(direction);
        }
        catch (SocketException e)
        {
            Close(e);
        }
    }

    /// <summary>Called by the poller.</summary>
    public void Ready(bool canRead, bool canSend)
    {
        if (canSend)
        {
            Watch(_watched.Read, write: false);
            ScheduleFlush();
        }

        if (!canRead || IsClosed) return;
        if (_watched.Read) handler.OnReadable();
        // Only a failure is reported while the socket is not watched for data.
        else Fail(SocketError.ConnectionReset);
    }

    /// <summary>Called by the loop after <see cref="ScheduleFlush"/>.</summary>
    public void EndIteration()
    {
        _isFlushScheduled = false;
        if (CanSend) handler.OnWritable();
    }

    private int CheckSend(int sent, SocketError error)
    {
        if (error == SocketError.WouldBlock) PauseSending();
        else if (error != SocketError.Success) Fail(error);
        return sent;
    }

    private void Fail(SocketError error) => Close(new SocketException((int)error), reset: true);

    private void Watch(bool read, bool write)
    {
        if (_watched == (read, write)) return;
        _watched = (read, write);
        if (_isStarted) Loop.Watch(this, read, write);
    }
}
