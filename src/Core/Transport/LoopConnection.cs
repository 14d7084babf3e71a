using System.Buffers;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;

namespace AkkaKv.Protocol;

/// <summary>
/// A connection that an <see cref="EventLoop"/> reads and writes, with no other thread or queue between the socket and the lane's actor.
/// </summary>
/// <remarks>
/// The socket never uses the runtime's asynchronous calls: after the first one, the runtime's poller would also watch the socket and wake
/// up for every packet. Connecting and the TLS handshake are therefore blocking calls on a short-lived thread. Afterward, all state belongs
/// to the loop's thread.
/// </remarks>
internal sealed class LoopConnection : LaneConnection, ISocketHandler
{
    private const string ClosedReason = "the connection was closed";

    private static readonly Action<object> _watch = connection => ((LoopConnection)connection).Watch();

    /// <summary>Runs on the loop that accepted the connection, until <see cref="Listen"/> is called on another one.</summary>
    private readonly SocketPump _pump;
    private readonly LaneReceiver _received = new();
    private readonly LoopTlsSession? _tls;
    private ArrayBufferWriter<byte> _waiting = new(FirstBufferBytes);

    /// <summary>The encrypted output; null for plaintext.</summary>
    private ArrayBufferWriter<byte>? _records;

    /// <summary>How much of <see cref="Output"/> has been sent.</summary>
    private int _sent;
    private bool _needsPreface = true;
    private bool _hasReadMessage;
    private TaskCompletionSource<LaneHello>? _hello;
    private Action<IProtocolMessage>? _take;
    private Action<string>? _onEnded;
    private volatile bool _isClosed;

    private LoopConnection(Socket socket, LoopTlsSession? tls, EventLoop loop)
    {
        (_pump, _tls, RemoteAddress) = (new SocketPump(socket, loop, this), tls, (socket.RemoteEndPoint as IPEndPoint)?.Address);
        RemotePort = (socket.RemoteEndPoint as IPEndPoint)?.Port ?? 0;
        if (tls is not null) tls.Records.Output = _records = new ArrayBufferWriter<byte>();
    }

    public Socket Socket => _pump.Socket;

    /// <summary>The bytes for the socket.</summary>
    private ArrayBufferWriter<byte> Output => _records ?? _waiting;

    /// <inheritdoc cref="LaneConnection.ConnectAsync"/>
    public static async Task<LoopConnection> DialAsync(
        string host, int port, SslClientAuthenticationOptions? tls, LaneHello hello, EventLoop loop, CancellationToken cancellationToken)
    {
        var socket = await SocketConnector.ConnectOnThreadsAsync(host, port, cancellationToken).ConfigureAwait(false);
        return await RunBlockingAsync(socket, Greet, cancellationToken).ConfigureAwait(false);

        LoopConnection Greet()
        {
            if (tls is null)
            {
                socket.Send(Greeting(hello).Span);
                return new LoopConnection(socket, null, loop);
            }

            var session = new LoopTlsSession { Records = { Network = new NetworkStream(socket) } };
            session.Stream.AuthenticateAsClient(tls);
            session.Stream.Write(Greeting(hello).Span);
            session.Records.Network = null;
            return new LoopConnection(socket, session, loop);
        }
    }

    /// <inheritdoc cref="LaneConnection.AcceptAsync"/>
    public static Task<(LaneConnection Connection, LaneHello Hello)> AcceptTlsAsync(
        Socket socket, SslServerAuthenticationOptions tls, EventLoop loop, CancellationToken cancellationToken)
    {
        return RunBlockingAsync(socket, Accept, cancellationToken);

        (LaneConnection, LaneHello) Accept()
        {
            var session = new LoopTlsSession { Records = { Network = new NetworkStream(socket) } };
            session.Stream.AuthenticateAsServer(tls);
            var connection = new LoopConnection(socket, session, loop) { _needsPreface = false };
            connection._waiting.Write(Preface);
            var hello = ReadHello(session.Stream, connection._received);
            session.Records.Network = null;
            return (connection, hello);
        }
    }

    /// <inheritdoc cref="LaneConnection.AcceptAsync"/>
    public static async Task<(LaneConnection Connection, LaneHello Hello)> AcceptPlaintextAsync(
        Socket socket, EventLoop loop, CancellationToken cancellationToken)
    {
        var hello = new TaskCompletionSource<LaneHello>(TaskCreationOptions.RunContinuationsAsynchronously);
        socket.Blocking = false;
        var connection = new LoopConnection(socket, null, loop) { _hello = hello };
        connection._waiting.Write(Preface);
        // From here on only the loop touches the connection.
        loop.Post(_watch, connection);
        using (cancellationToken.Register(connection.Dispose)) return (connection, await hello.Task.ConfigureAwait(false));
    }

    /// <inheritdoc/>
    public override void Listen(Action<IProtocolMessage> received, Action<string> ended)
    {
        (_take, _onEnded) = (received, ended);
        if (EventLoop.Current is { } here) _pump.Loop = here;
        if (_pump.Loop.IsHere) Watch();
        else _pump.Loop.Post(_watch, this);
    }

    /// <inheritdoc/>
    public override Stream Detach()
    {
        try
        {
            // The loop does not watch the socket between the hello and Listen.
            Socket.Blocking = true;
            var network = new NetworkStream(Socket, ownsSocket: true);
            if (_tls is null) return network;
            _tls.Records.Network = network;
            return _tls.Stream;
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
        if (_pump.Loop.IsHere) return SendHere(message);
        _pump.Loop.Post(static state =>
        {
            var (connection, message) = ((LoopConnection, IProtocolMessage))state;
            if (!connection._isClosed) connection.SendHere(message);
        }, (this, (message as LaneFrame)?.ToOwned() ?? message));
        return true;
    }

    /// <inheritdoc/>
    public override void EndWith(IProtocolMessage last) => _pump.Loop.Post(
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
        _pump.Loop.Post(static connection => ((LoopConnection)connection)._pump.Close(null), this);
        Socket.Dispose();
    }

    void ISocketHandler.OnReadable() => Do(static connection => connection.Read());

    void ISocketHandler.OnWritable() => Do(static connection => connection.Flush());

    void ISocketHandler.OnClosed(Exception? reason)
    {
        _isClosed = true;
        _tls?.Dispose();
        _hello?.TrySetException(new IOException(reason?.Message ?? ClosedReason));
        _onEnded?.Invoke(reason?.Message ?? ClosedReason);
    }

    /// <summary>
    /// Opens a connection with blocking calls, then makes its socket non-blocking. Uses a dedicated thread, because peers that do not
    /// respond would starve the thread pool. A failure or cancellation closes the socket.
    /// </summary>
    private static Task<T> RunBlockingAsync<T>(Socket socket, Func<T> open, CancellationToken cancellationToken) => Task.Factory.StartNew(
        () =>
        {
            try
            {
                T opened;
                using (cancellationToken.Register(socket.Dispose)) opened = open();
                socket.Blocking = false;
                return opened;
            }
            catch
            {
                socket.Dispose();
                cancellationToken.ThrowIfCancellationRequested();
                throw;
            }
        },
        CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static LaneHello ReadHello(SslStream stream, LaneReceiver received)
    {
        while (!received.TryTakePreface()) ReadMore();
        IProtocolMessage? first;
        while ((first = received.Next()) is null) ReadMore();
        return first as LaneHello ?? throw new IOException("the first message is not a hello");

        void ReadMore()
        {
            var count = stream.Read(received.GetMemory().Span);
            if (count == 0) throw new IOException("the peer closed the connection");
            received.Advance(count);
        }
    }

    /// <summary>Empties a send buffer, or replaces it if a burst has enlarged it.</summary>
    private static ArrayBufferWriter<byte> Emptied(ArrayBufferWriter<byte> buffer)
    {
        if (buffer.Capacity > 16 * FirstBufferBytes) return new ArrayBufferWriter<byte>(FirstBufferBytes);
        buffer.ResetWrittenCount();
        return buffer;
    }

    private bool SendHere(IProtocolMessage message)
    {
        Write(_waiting, message);
        if (_waiting.WrittenCount + (_records?.WrittenCount ?? 0) - _sent > WaitingLimit)
        {
            Dispose();
            return false;
        }

        _pump.ScheduleFlush();
        return true;
    }

    private void Watch()
    {
        // The buffer may hold messages that arrived with the hello, and no further packet may come to trigger a read.
        Do(static connection => connection.Deliver());
        if (!_isClosed) Do(static connection => connection._pump.Start());
    }

    private void Read()
    {
        var count = _pump.Receive(_tls is null ? _received.GetMemory().Span : _tls.Records.GetSpan(FirstBufferBytes));
        if (count == 0) _pump.Close(null);
        if (count <= 0) return;
        if (_tls is null) _received.Advance(count);
        else _tls.Records.Advance(count);
        _hasReadMessage = false;
        Deliver();
        if (!_hasReadMessage) OnPartialRead?.Invoke();
    }

    private void Deliver()
    {
        TakeAll();
        while (_tls?.Decrypt(_received.GetMemory()) is >= 0 and var count)
        {
            if (count == 0) throw new IOException(ClosedReason);
            _received.Advance(count);
            TakeAll();
        }
    }

    private void TakeAll()
    {
        if (_needsPreface && !_received.TryTakePreface()) return;
        _needsPreface = false;
        while ((_hello ?? (object?)_take) is not null && _received.Next() is { } message)
        {
            _hasReadMessage = true;
            if (_hello is not { } hello)
            {
                _take!(message);
                continue;
            }

            if (message is not LaneHello greeting) throw new IOException("the first message is not a hello");
            // Stop reading until Listen is called.
            _pump.Stop();
            _hello = null;
            hello.SetResult(greeting);
            return;
        }
    }

    private void Flush()
    {
        if (_isClosed || !TrySendOutput() || _tls is null || _waiting.WrittenCount == 0) return;
        _tls.Encrypt(_waiting.WrittenMemory);
        _waiting = Emptied(_waiting);
        TrySendOutput();
    }

    /// <summary>Sends <see cref="Output"/>. Returns false if the socket's buffer filled up first, or the socket failed.</summary>
    private bool TrySendOutput()
    {
        var output = Output;
        while (_sent < output.WrittenCount && _pump.CanSend) _sent += _pump.Send(output.WrittenSpan[_sent..]);
        if (!_pump.CanSend) return false;
        _sent = 0;
        if (_tls is null) _waiting = Emptied(output);
        else _tls.Records.Output = _records = Emptied(output);
        return true;
    }

    private void Do(Action<LoopConnection> step)
    {
        try
        {
            step(this);
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            _pump.Close(e);
        }
    }
}
