using System.Buffers;
using System.Net.Security;
using System.Net.Sockets;

namespace AkkaKv.Protocol;

/// <summary>A connection whose I/O runs on the thread pool.</summary>
internal sealed class StreamConnection : LaneConnection
{
    private readonly Socket _socket;
    private readonly Stream _stream;
    private readonly Lock _gate = new();
    private readonly LaneReceiver _received = new();
    private ArrayBufferWriter<byte> _waiting = new(FirstBufferBytes);
    private ArrayBufferWriter<byte> _writing = new(FirstBufferBytes);
    private bool _isWriting;
    private bool _isClosed;

    private StreamConnection(Socket socket, Stream stream)
    {
        (_socket, _stream) = (socket, stream);
        _waiting.Write(Preface);
    }

    /// <inheritdoc cref="LaneConnection.ConnectAsync"/>
    public static async Task<StreamConnection> ConnectAsync(
        string host, int port, SslClientAuthenticationOptions? tls, LaneHello hello, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            var stream = await OpenAsync(socket, host, port, tls, cancellationToken).ConfigureAwait(false);
            var connection = new StreamConnection(socket, stream);
            connection.Send(hello);
            return connection;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Connects a socket, and performs the TLS handshake if there are options for it.</summary>
    public static async Task<Stream> OpenAsync(
        Socket socket, string host, int port, SslClientAuthenticationOptions? tls, CancellationToken cancellationToken)
    {
        await socket.ConnectAsync(host, port, cancellationToken).ConfigureAwait(false);
        var stream = new NetworkStream(socket, ownsSocket: true);
        if (tls is null) return stream;
        var encrypted = new SslStream(stream, leaveInnerStreamOpen: false);
        await encrypted.AuthenticateAsClientAsync(tls, cancellationToken).ConfigureAwait(false);
        return encrypted;
    }

    /// <inheritdoc cref="LaneConnection.AcceptAsync"/>
    public static async Task<(LaneConnection Connection, LaneHello Hello)> AcceptAsync(
        Socket socket, SslServerAuthenticationOptions? tls, CancellationToken cancellationToken)
    {
        Stream stream = new NetworkStream(socket, ownsSocket: true);
        if (tls is not null)
        {
            var encrypted = new SslStream(stream, leaveInnerStreamOpen: false);
            stream = encrypted;
            await encrypted.AuthenticateAsServerAsync(tls, cancellationToken).ConfigureAwait(false);
        }

        var connection = new StreamConnection(socket, stream);
        await connection.ReadPrefaceAsync(cancellationToken).ConfigureAwait(false);
        return await connection.NextAsync(cancellationToken).ConfigureAwait(false) is LaneHello hello
            ? (connection, hello)
            : throw new IOException("the first message is not a hello");
    }

    /// <inheritdoc/>
    public override void Listen(Action<IProtocolMessage> received, Action<string> ended, bool readsPreface) => _ = Task.Run(async () =>
    {
        var reason = "the connection was closed";
        try
        {
            if (readsPreface) await ReadPrefaceAsync(CancellationToken.None).ConfigureAwait(false);
            while (await NextAsync(CancellationToken.None).ConfigureAwait(false) is { } message) received(message);
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            reason = e.Message;
        }

        Dispose();
        ended(reason);
    });

    /// <inheritdoc/>
    public override Stream Detach() => _stream;

    /// <inheritdoc/>
    public override bool Send(IProtocolMessage message)
    {
        bool begins, isOverfull;
        lock (_gate)
        {
            if (_isClosed) return false;
            Write(_waiting, message);
            begins = !_isWriting;
            isOverfull = !begins && _waiting.WrittenCount > WaitingLimit;
            _isWriting = true;
        }

        if (begins) _ = WriteAsync();
        if (isOverfull) Dispose();
        return !isOverfull;
    }

    /// <inheritdoc/>
    public override void Dispose()
    {
        lock (_gate)
        {
            if (_isClosed) return;
            _isClosed = true;
        }

        // Closes only the socket: disposing the TLS stream would send a close message, which may block if the network is cut.
        _socket.Dispose();
    }

    /// <summary>
    /// Writes the send buffer until it is empty. One runs at a time; messages that arrive meanwhile go out together with the next write.
    /// </summary>
    private async Task WriteAsync()
    {
        try
        {
            while (true)
            {
                lock (_gate)
                {
                    _writing.ResetWrittenCount();
                    if (_waiting.WrittenCount == 0 || _isClosed)
                    {
                        _isWriting = false;
                        return;
                    }

                    (_waiting, _writing) = (_writing, _waiting);
                }

                await _stream.WriteAsync(_writing.WrittenMemory).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            // The reading half fails too, and calls the listener.
            Dispose();
        }
    }

    private async ValueTask ReadPrefaceAsync(CancellationToken cancellationToken)
    {
        while (!_received.TryTakePreface())
        {
            if (!await FillAsync(cancellationToken).ConfigureAwait(false)) throw new IOException("the peer closed the connection");
        }
    }

    /// <summary>The next message; null if the other end has closed the connection.</summary>
    private async ValueTask<IProtocolMessage?> NextAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            if (_received.Next() is { } message) return message;
            if (!await FillAsync(cancellationToken).ConfigureAwait(false)) return null;
        }
    }

    /// <summary>Reads once; false at the end of the stream.</summary>
    private async ValueTask<bool> FillAsync(CancellationToken cancellationToken)
    {
        var count = await _stream.ReadAsync(_received.GetMemory(), cancellationToken).ConfigureAwait(false);
        _received.Advance(count);
        return count > 0;
    }
}
