using System.Buffers;
using System.Net.Sockets;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a <see cref="RedisSocket"/> reports. The calls are made on its loop.</summary>
internal interface IRedisSocketHandler
{
    /// <summary>Consumes received bytes, and returns how many. The rest waits for <see cref="RedisSocket.Redeliver"/>.</summary>
    int OnReceived(ReadOnlySpan<byte> input);

    /// <summary>The socket has sent some output, or the client has finished sending.</summary>
    void OnProgress();

    void OnClosed();
}

/// <summary>The socket of a Redis connection, which its event loop reads and writes. It holds buffers only for bytes that wait.</summary>
/// <remarks>
/// The socket is read at most once per iteration, into a buffer that all connections share, and is not read while the handler has input
/// left. Output is sent at the end of the iteration.
/// </remarks>
internal sealed class RedisSocket : ILoopSocket
{
    /// <summary>The largest TLS record's plaintext. It also bounds the input that waits for a paused handler.</summary>
    private const int ReadBytes = 16 * 1024;

    /// <summary>The bytes that one connection may read or send before the loop serves the others.</summary>
    private const int IterationBytes = 256 * 1024;

    [ThreadStatic]
    private static byte[]? _shared;

    private readonly EventLoop _loop;
    private readonly IRedisSocketHandler _handler;
    private readonly OutputBuffer _output;
    private readonly RedisTls? _tls;

    /// <summary>Received bytes that the handler has not consumed, in a pooled array.</summary>
    private ArraySegment<byte> _unread;
    private (bool Read, bool Write) _watched = (true, false);
    private bool _isFlushScheduled;
    private bool _isEnding;
    private bool _isShutDown;

    /// <param name="socket">An accepted socket in non-blocking mode.</param>
    /// <param name="loop">The calling thread's loop.</param>
    /// <param name="budget">Is charged for unsent bytes.</param>
    /// <param name="tls">The TLS session, which is disposed of when the socket closes; null for plaintext.</param>
    /// <param name="handler">Receives the input.</param>
    public RedisSocket(Socket socket, EventLoop loop, ByteBudget budget, RedisTls? tls, IRedisSocketHandler handler) =>
        (Socket, _loop, _tls, _handler, _output) = (socket, loop, tls, handler, new OutputBuffer(budget));

    public Socket Socket { get; }

    public long UnsentBytes => _output.Length + (_tls?.Records.Length ?? 0);

    /// <summary>The total that the socket has accepted.</summary>
    public long SentBytes { get; private set; }

    public bool HasUnread => _unread.Count > 0;

    /// <summary>True once the client has closed its side. It may still be reading.</summary>
    public bool IsInputEnded { get; private set; }

    public bool IsHandshaking => _tls is { IsEstablished: false };

    public bool IsClosed { get; private set; }

    /// <summary>Returns the buffer for output, which is sent at the end of the iteration.</summary>
    public OutputBuffer BeginWrite()
    {
        ScheduleFlush();
        return _output;
    }

    /// <summary>Offers the unread input to the handler again.</summary>
    public void Redeliver()
    {
        if (IsClosed) return;
        var consumed = _handler.OnReceived(_unread);
        if (!HasUnread) return;
        _unread = _unread[consumed..];
        if (HasUnread) return;
        DropUnread();
        Decrypt();
        Watch(!IsInputEnded, _watched.Write);
    }

    /// <summary>
    /// Sends the remaining output, and then closes once the client has closed too. Until then, input is read and discarded: closing a
    /// socket with unread input resets the connection, which can destroy the last replies.
    /// </summary>
    public void End()
    {
        if (_isEnding || IsClosed) return;
        _isEnding = true;
        DropUnread();
        Watch(!IsInputEnded, _watched.Write);
        ScheduleFlush();
    }

    /// <summary>Closes the socket at once, and discards all buffers.</summary>
    public void Close()
    {
        if (IsClosed) return;
        IsClosed = true;
        _loop.Remove(this);
        // A reset also frees the kernel's buffer, and tells the client that replies were lost.
        if (UnsentBytes > 0) Socket.Close(timeout: 0);
        else Socket.Dispose();
        _output.Clear();
        _tls?.Dispose();
        _handler.OnClosed();
    }

    /// <inheritdoc/>
    public void Ready(bool canRead, bool canSend)
    {
        if (canSend)
        {
            Watch(_watched.Read, write: false);
            ScheduleFlush();
        }

        if (!canRead || IsClosed) return;
        // Only a failure is reported while the socket is not watched for data.
        if (!_watched.Read) Close();
        // Pausing only when more input arrives saves two system calls in the common case.
        else if (HasUnread || _tls is { IsBusy: true }) Watch(read: false, _watched.Write);
        else Receive();
    }

    /// <inheritdoc/>
    public void EndIteration()
    {
        var before = SentBytes;
        if (!IsClosed && !_watched.Write) Send();
        _isFlushScheduled = false;
        if (IsClosed) return;
        if (_isEnding && UnsentBytes == 0) ShutDown();
        else if (SentBytes > before) _handler.OnProgress();
    }

    private void Receive()
    {
        var buffer = _shared ??= new byte[ReadBytes];
        for (var total = 0; total < IterationBytes; total += ReadBytes)
        {
            var count = Socket.Receive(buffer, SocketFlags.None, out var error);
            if (error == SocketError.WouldBlock) return;
            if (error != SocketError.Success) Close();
            else if (count == 0) EndInput();
            else if (_isEnding) continue;
            else if (_tls is null) Deliver(buffer.AsSpan(0, count));
            else if (_tls.IsEstablished) Decrypt(buffer.AsSpan(0, count));
            else _ = HandshakeAsync(buffer.AsSpan(0, count).ToArray());
            if (count < ReadBytes || HasUnread || IsClosed || IsInputEnded || IsHandshaking) return;
        }
    }

    private void Deliver(ReadOnlySpan<byte> input)
    {
        input = input[_handler.OnReceived(input)..];
        if (input.IsEmpty || IsClosed || _isEnding) return;
        _unread = new ArraySegment<byte>(ArrayPool<byte>.Shared.Rent(input.Length), 0, input.Length);
        input.CopyTo(_unread);
    }

    /// <summary>Delivers the plaintext of the complete TLS records, until the handler pauses.</summary>
    private void Decrypt(ReadOnlySpan<byte> received = default)
    {
        if (_tls is not { IsEstablished: true }) return;
        _tls.Append(received);
        var buffer = _shared ??= new byte[ReadBytes];
        while (!HasUnread && !IsClosed && !_isEnding && !IsInputEnded)
        {
            if (!_tls.TryDecrypt(buffer, out var count)) Close();
            else if (count < 0) break;
            else if (count == 0) EndInput();
            else Deliver(buffer.AsSpan(0, count));
        }

        if (UnsentBytes > 0) ScheduleFlush();
    }

    private async Task HandshakeAsync(byte[] received)
    {
        var succeeded = await _tls!.ContinueHandshakeAsync(received, _loop).ConfigureAwait(false);
        await _loop.Resume();
        if (IsClosed) return;
        ScheduleFlush();
        Watch(!IsInputEnded, _watched.Write);
        if (succeeded) Decrypt();
        else End();
    }

    private void EndInput()
    {
        IsInputEnded = true;
        Watch(read: false, _watched.Write);
        if (_isShutDown) Close();
        else _handler.OnProgress();
    }

    private void Send()
    {
        var wire = _tls?.Records ?? _output;
        for (var total = 0; UnsentBytes > 0;)
        {
            if (wire.Length == 0 && !_tls!.TryEncrypt(_output))
            {
                Close();
                return;
            }

            var error = SocketError.WouldBlock;
            var sent = total < IterationBytes ? Socket.Send(wire.First.Span, SocketFlags.None, out error) : 0;
            if (sent > 0) wire.Consume(sent);
            total += sent;
            SentBytes += sent;
            if (error == SocketError.Success) continue;
            if (error == SocketError.WouldBlock) Watch(_watched.Read, write: true);
            else Close();
            return;
        }
    }

    private void ShutDown()
    {
        if (_isShutDown) return;
        _isShutDown = true;
        try
        {
            if (_tls is { IsEstablished: true } && _tls.TryEnd()) Socket.Send(_tls.Records.First.Span, SocketFlags.None, out _);
            _tls?.Records.Clear();
            if (IsInputEnded) Close();
            else Socket.Shutdown(SocketShutdown.Send);
        }
        catch (SocketException)
        {
            Close();
        }
    }

    private void ScheduleFlush()
    {
        if (_isFlushScheduled) return;
        _isFlushScheduled = true;
        _loop.FlushAtIterationEnd(this);
    }

    private void Watch(bool read, bool write)
    {
        if (IsClosed || _watched == (read, write)) return;
        _watched = (read, write);
        _loop.Watch(this, read, write);
    }

    private void DropUnread()
    {
        if (_unread.Array is { } array) ArrayPool<byte>.Shared.Return(array);
        _unread = default;
    }
}
