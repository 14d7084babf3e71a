using System.Buffers;
using System.Net.Sockets;

namespace AkkaKv.Protocol;

/// <summary>
/// A connection that an <see cref="EventLoop"/> reads and writes, with no other thread or queue between the socket and the lane's actor.
/// </summary>
/// <remarks>
/// The socket never uses the runtime's asynchronous calls: after the first one, the runtime's poller would also watch the socket and wake
/// up for every packet. Connecting is therefore a blocking call. All other state belongs to the loop's thread.
/// </remarks>
internal sealed class LoopConnection : LaneConnection, ILoopSocket
{
    private static readonly Action<object> _watch = connection => ((LoopConnection)connection).Watch();

    /// <summary>The loop that accepted the connection, until <see cref="Listen"/> is called on another one.</summary>
    private EventLoop _loop;
    private readonly LaneReceiver _received = new();
    private ArrayBufferWriter<byte> _waiting = new(FirstBufferBytes);
    private int _sent;
    private bool _needsPreface = true;
    private bool _isWatched;
    private bool _isBlocked;
    private bool _isFlushScheduled;
    private bool _hasEnded;
    private TaskCompletionSource<LaneHello>? _hello;
    private Action<IProtocolMessage>? _take;
    private Action<string>? _onEnded;
    private volatile bool _isClosed;

    private LoopConnection(Socket socket, EventLoop loop)
    {
        socket.Blocking = false;
        (Socket, _loop) = (socket, loop);
    }

    /// <inheritdoc/>
    public Socket Socket { get; }

    /// <inheritdoc cref="LaneConnection.ConnectAsync"/>
    /// <remarks>
    /// Blocks a dedicated thread. Otherwise, addresses behind a firewall that drops packets would starve the thread pool.
    /// </remarks>
    public static Task<LoopConnection> ConnectAsync(
        string host, int port, LaneHello hello, EventLoop loop, CancellationToken cancellationToken) => Task.Factory.StartNew(
        () =>
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            try
            {
                using (cancellationToken.Register(socket.Dispose))
                {
                    socket.Connect(host, port);
                    var first = new ArrayBufferWriter<byte>();
                    first.Write(Preface);
                    Write(first, hello);
                    socket.Send(first.WrittenSpan);
                }

                return new LoopConnection(socket, loop);
            }
            catch
            {
                socket.Dispose();
                throw;
            }
        },
        cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <inheritdoc cref="LaneConnection.AcceptAsync"/>
    public static async Task<(LaneConnection Connection, LaneHello Hello)> AcceptAsync(
        Socket socket, EventLoop loop, CancellationToken cancellationToken)
    {
        var hello = new TaskCompletionSource<LaneHello>(TaskCreationOptions.RunContinuationsAsynchronously);
        var connection = new LoopConnection(socket, loop) { _hello = hello };
        connection._waiting.Write(Preface);
        // From here on only the loop touches the connection.
        loop.Post(_watch, connection);
        using (cancellationToken.Register(connection.Dispose)) return (connection, await hello.Task.ConfigureAwait(false));
    }

    /// <inheritdoc/>
    public override void Listen(Action<IProtocolMessage> received, Action<string> ended, bool readsPreface)
    {
        (_take, _onEnded) = (received, ended);
        if (EventLoop.Current is { } here) _loop = here;
        if (_loop.IsHere) Watch();
        else _loop.Post(_watch, this);
    }

    /// <inheritdoc/>
    public override Stream Detach()
    {
        try
        {
            // The loop stopped watching the socket when the hello arrived.
            Socket.Blocking = true;
            return new NetworkStream(Socket, ownsSocket: true);
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            Socket.Dispose();
            throw new IOException(e.Message, e);
        }
    }

    /// <inheritdoc/>
    public override bool Send(IProtocolMessage message)
    {
        if (_isClosed) return false;
        if (_loop.IsHere) return SendHere(message);
        _loop.Post(static state =>
        {
            var (connection, message) = ((LoopConnection, IProtocolMessage))state;
            if (!connection._isClosed) connection.SendHere(message);
        }, (this, (message as LaneFrame)?.ToOwned() ?? message));
        return true;
    }

    /// <inheritdoc/>
    public override void EndWith(IProtocolMessage last) => _loop.Post(
        static state =>
        {
            var (connection, last) = ((LoopConnection, IProtocolMessage))state;
            if (connection._isClosed) return;
            Write(connection._waiting, last);
            connection.Do(static connection => connection.Flush());
            connection.Dispose();
        },
        (this, last));

    /// <inheritdoc/>
    public override void Dispose()
    {
        if (_isClosed) return;
        _isClosed = true;
        _loop.Post(static connection => ((LoopConnection)connection).End("the connection was closed"), this);
        Socket.Dispose();
    }

    /// <inheritdoc/>
    public void Ready(bool canRead, bool canSend)
    {
        if (canSend)
        {
            _isBlocked = false;
            _loop.WatchWritable(this, false);
            Do(static connection => connection.Flush());
        }

        if (canRead && !_hasEnded) Do(static connection => connection.Read());
    }

    /// <inheritdoc/>
    public void EndIteration()
    {
        _isFlushScheduled = false;
        Do(static connection => connection.Flush());
    }

    private bool SendHere(IProtocolMessage message)
    {
        Write(_waiting, message);
        if (_waiting.WrittenCount - _sent > WaitingLimit)
        {
            Dispose();
            return false;
        }

        if (!_isFlushScheduled)
        {
            _isFlushScheduled = true;
            _loop.FlushAtIterationEnd(this);
        }

        return true;
    }

    private void Watch()
    {
        // The buffer may hold messages that arrived with the hello, and no further packet may come to trigger a read.
        Do(static connection => connection.TakeAll());
        if (_hasEnded || _isClosed || _isWatched) return;
        _isWatched = true;
        Do(static connection => connection._loop.Add(connection));
        if (_isBlocked) _loop.WatchWritable(this, true);
    }

    private void Read()
    {
        var count = Socket.Receive(_received.GetMemory().Span, SocketFlags.None, out var error);
        if (error == SocketError.WouldBlock) return;
        if (error != SocketError.Success) throw new SocketException((int)error);
        if (count == 0) throw new IOException("the connection was closed");
        _received.Advance(count);
        TakeAll();
    }

    private void TakeAll()
    {
        if (_needsPreface && !_received.TryTakePreface()) return;
        _needsPreface = false;
        while ((_hello ?? (object?)_take) is not null && _received.Next() is { } message)
        {
            if (_hello is not { } hello)
            {
                _take!(message);
                continue;
            }

            if (message is not LaneHello greeting) throw new IOException("the first message is not a hello");
            // Stop reading until Listen is called.
            if (_isWatched) _loop.Remove(this);
            _isWatched = false;
            _hello = null;
            hello.SetResult(greeting);
            return;
        }
    }

    private void Flush()
    {
        if (_isBlocked || _isClosed) return;
        while (_sent < _waiting.WrittenCount)
        {
            _sent += Socket.Send(_waiting.WrittenSpan[_sent..], SocketFlags.None, out var error);
            if (error == SocketError.WouldBlock)
            {
                _isBlocked = true;
                _loop.WatchWritable(this, true);
                return;
            }

            if (error != SocketError.Success) throw new SocketException((int)error);
        }

        _sent = 0;
        // Release a buffer that a burst has enlarged.
        if (_waiting.Capacity > 16 * FirstBufferBytes) _waiting = new ArrayBufferWriter<byte>(FirstBufferBytes);
        else _waiting.ResetWrittenCount();
    }

    private void Do(Action<LoopConnection> step)
    {
        try
        {
            step(this);
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            End(e.Message);
        }
    }

    private void End(string reason)
    {
        if (_hasEnded) return;
        _hasEnded = true;
        _isClosed = true;
        if (_isWatched) _loop.Remove(this);
        Socket.Dispose();
        _hello?.TrySetException(new IOException(reason));
        _onEnded?.Invoke(reason);
    }
}
