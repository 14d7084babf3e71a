using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Net.Sockets;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a <see cref="RedisSocket"/> reports. The calls are made on its loop.</summary>
internal interface IRedisSocketHandler
{
    /// <summary>True if the handler has paused, but must learn when the client closes its side.</summary>
    bool WantsReadAhead { get; }

    /// <summary>Consumes received bytes, and returns how many. The rest waits for <see cref="RedisSocket.Redeliver"/>.</summary>
    int OnReceived(ReadOnlySpan<byte> input);

    /// <summary>The socket has sent some output, or the client has finished sending.</summary>
    void OnProgress();

    void OnClosed();
}

/// <summary>The socket of a Redis connection, which its event loop reads and writes. It holds buffers only for bytes that wait.</summary>
/// <remarks>
/// The socket is read at most once per iteration, into a buffer that all connections share, and is not read while the handler has input
/// left, except by <see cref="ReadAhead"/>. Output is sent at the end of the iteration.
/// </remarks>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "Close releases them.")]
internal sealed class RedisSocket : ISocketHandler
{
    /// <summary>The largest TLS record's plaintext. It also bounds the input that waits for a paused handler.</summary>
    private const int ReadBytes = 16 * 1024;

    /// <summary>The bytes that one connection may read or send before the loop serves the others.</summary>
    private const int IterationBytes = 256 * 1024;

    [ThreadStatic]
    private static byte[]? _shared;

    private readonly SocketPump _pump;
    private readonly IRedisSocketHandler _handler;
    private readonly OutputBuffer _output;

    /// <summary>The bytes for the socket: TLS records, or <see cref="_output"/> itself for plaintext.</summary>
    private readonly OutputBuffer _wire;

    /// <summary>Bytes from the socket that follow <see cref="_unread"/>, still encrypted. Empty while nothing is unread.</summary>
    private readonly OutputBuffer _ahead;
    private readonly ServerCertificate? _certificate;
    private readonly ClientAuthorities? _clients;
    private readonly LoopTlsSession? _tls;
    private Task? _handshake;

    /// <summary>True while a step of the handshake runs. The thread pool then owns the TLS session.</summary>
    private bool _isTlsBusy;

    /// <summary>Received bytes that the handler has not consumed, in a pooled array.</summary>
    private ArraySegment<byte> _unread;
    private bool _isEnding;
    private bool _isShutDown;

    /// <summary>True once reading ahead has reached the end of the input.</summary>
    private bool _isEndAhead;

    /// <param name="socket">An accepted socket in non-blocking mode.</param>
    /// <param name="loop">The calling thread's loop.</param>
    /// <param name="inputBudget">Is charged for the bytes that are read ahead.</param>
    /// <param name="budget">Is charged for unsent bytes.</param>
    /// <param name="certificate">The server's certificate; null for plaintext.</param>
    /// <param name="clients">The CAs of client certificates; null to ask for none.</param>
    /// <param name="handler">Receives the input.</param>
    public RedisSocket(
        Socket socket, EventLoop loop, ByteBudget inputBudget, ByteBudget budget, ServerCertificate? certificate,
        ClientAuthorities? clients, IRedisSocketHandler handler)
    {
        (_pump, _certificate, _clients, _handler) = (new SocketPump(socket, loop, this), certificate, clients, handler);
        _wire = _output = new OutputBuffer(budget);
        _ahead = new OutputBuffer(inputBudget);
        if (certificate is not null) (_tls, _wire, IsHandshaking) = (new LoopTlsSession(), new OutputBuffer(budget), true);
    }

    /// <summary>The client's certificate; null if it has none, and until the handshake has succeeded.</summary>
    public ClientCertificate? ClientCertificate { get => IsHandshaking ? null : field; private set; }

    public long UnsentBytes => _output.Length + (_tls is null ? 0 : _wire.Length);

    /// <summary>The total that the socket has accepted.</summary>
    public long SentBytes { get; private set; }

    public bool HasUnread => _unread.Count > 0;

    /// <summary>True if input has arrived that has not been offered to the handler.</summary>
    public bool HasBufferedInput => !IsClosed && (_ahead.Length > 0 || _pump.Socket.Available > 0);

    /// <summary>True once the client has closed its side. It may still be reading.</summary>
    public bool IsInputEnded { get; private set; }

    public bool IsHandshaking { get; private set; }

    public bool IsClosed => _pump.IsClosed;

    public void Start() => _pump.Start();

    /// <summary>Asks the operating system, because the loop may not have read the end of the input yet. Any thread may call it.</summary>
    public bool HasPeerClosed()
    {
        const int TcpInfo = 11, Established = 1;
        if (IsInputEnded || IsClosed || _isEndAhead) return true;
        Span<byte> first = stackalloc byte[1];
        try
        {
            // The first byte of tcp_info is the state of the connection, which reveals a close even behind unread data.
            if (OperatingSystem.IsLinux())
                return _pump.Socket.GetRawSocketOption((int)SocketOptionLevel.Tcp, TcpInfo, first) == 1 && first[0] != Established;
            return _pump.Socket.Receive(first, SocketFlags.Peek, out var error) == 0 && error != SocketError.WouldBlock;
        }
        catch (Exception e) when (e is ObjectDisposedException or SocketException)
        {
            return true;
        }
    }

    /// <summary>Returns the buffer for output, which is sent at the end of the iteration.</summary>
    public OutputBuffer BeginWrite()
    {
        _pump.ScheduleFlush();
        return _output;
    }

    /// <summary>Offers the unread input to the handler again.</summary>
    public void Redeliver()
    {
        if (IsClosed) return;
        var consumed = _handler.OnReceived(_unread);
        if (!HasUnread) return;
        _unread = _unread[consumed..];
        if (!HasUnread)
        {
            DropUnread();
            Decrypt();
            DeliverAhead();
            _pump.SetReading(!IsInputEnded);
        }

        ReadAhead();
    }

    /// <summary>
    /// Buffers the input behind the unread bytes, if the handler wants that. TCP delivers a client's close only after all of its data, so a
    /// long pipeline would otherwise hide it.
    /// </summary>
    public void ReadAhead()
    {
        if (!HasUnread) return;
        while (CanReadAhead())
        {
            var buffer = _shared ??= new byte[ReadBytes];
            var count = _pump.Receive(buffer);
            if (count < 0)
            {
                _pump.SetReading(true);
                return;
            }

            _isEndAhead = count == 0;
            _ahead.Write(buffer.AsSpan(0, count));
        }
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
        _ahead.Clear();
        _pump.SetReading(!IsInputEnded);
        _pump.ScheduleFlush();
    }

    /// <summary>Closes the socket at once, and discards all buffers.</summary>
    public void Close() => _pump.Close(null, reset: UnsentBytes > 0);

    void ISocketHandler.OnReadable()
    {
        // Pausing only when more input arrives saves two system calls in the common case.
        if (!HasUnread && !_isTlsBusy) Receive();
        else if (!CanReadAhead()) _pump.SetReading(false);
        ReadAhead();
    }

    void ISocketHandler.OnWritable()
    {
        var before = SentBytes;
        try
        {
            Send();
            if (_isEnding && UnsentBytes == 0 && !IsClosed) ShutDown();
        }
        catch (Exception e) when (LoopTlsSession.IsFailure(e))
        {
            Close();
        }

        if (SentBytes > before && !IsClosed && !_isShutDown) _handler.OnProgress();
    }

    void ISocketHandler.OnClosed(Exception? reason)
    {
        if (!_isTlsBusy) _tls?.Dispose();
        _output.Clear();
        _wire.Clear();
        _ahead.Clear();
        _handler.OnClosed();
    }

    private bool CanReadAhead() => HasUnread && !_isEndAhead && !IsInputEnded && !IsClosed && _handler.WantsReadAhead;

    /// <summary>Delivers the bytes that were read ahead, until the handler pauses.</summary>
    private void DeliverAhead()
    {
        while (_ahead.Length > 0 && !HasUnread && !IsInputEnded)
        {
            var buffer = _tls is null ? (_shared ??= new byte[ReadBytes]).AsSpan() : _tls.Records.GetSpan(ReadBytes);
            var count = Math.Min(_ahead.First.Length, ReadBytes);
            _ahead.First.Span[..count].CopyTo(buffer);
            _ahead.Consume(count);
            if (_tls is null) Deliver(buffer[..count]);
            else Decrypt(count);
        }
    }

    private void Receive()
    {
        for (var total = 0; total < IterationBytes; total += ReadBytes)
        {
            var buffer = _tls is null || _isEnding ? (_shared ??= new byte[ReadBytes]).AsSpan() : _tls.Records.GetSpan(ReadBytes);
            var count = _pump.Receive(buffer);
            if (count < 0) return;
            if (count == 0) EndInput();
            else if (_isEnding) continue;
            else if (_tls is null) Deliver(buffer[..count]);
            else if (IsHandshaking) _ = ContinueHandshakeAsync(_tls, count);
            else Decrypt(count);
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
    private void Decrypt(int receivedBytes = 0)
    {
        if (_tls is null || IsHandshaking) return;
        if (receivedBytes > 0) _tls.Records.Advance(receivedBytes);
        var buffer = _shared ??= new byte[ReadBytes];
        while (!HasUnread && !IsClosed && !_isEnding && !IsInputEnded)
        {
            var count = -1;
            try
            {
                count = _tls.DecryptShared(buffer);
            }
            catch (Exception e) when (LoopTlsSession.IsFailure(e))
            {
                Close();
            }

            if (count < 0) break;
            if (count == 0) EndInput();
            else Deliver(buffer.AsSpan(0, count));
        }

        if (UnsentBytes > 0) _pump.ScheduleFlush();
    }

    /// <summary>
    /// Runs one step on the thread pool, because a signature takes as long as hundreds of commands. A client that stalls holds no thread.
    /// </summary>
    private async Task ContinueHandshakeAsync(LoopTlsSession tls, int receivedBytes)
    {
        var output = new ArrayBufferWriter<byte>();
        (_isTlsBusy, tls.Records.Output) = (true, output);
        await Task.Run(() =>
        {
            tls.Records.Advance(receivedBytes);
            _handshake ??= AuthenticateAsync(tls);
        }).ConfigureAwait(false);
        await _pump.Loop.Resume();
        (_isTlsBusy, tls.Records.Output) = (false, _wire);
        if (IsClosed)
        {
            tls.Dispose();
            return;
        }

        _wire.Write(output.WrittenSpan);
        IsHandshaking = !_handshake!.IsCompletedSuccessfully;
        _pump.ScheduleFlush();
        _pump.SetReading(!IsInputEnded);
        if (!IsHandshaking) Decrypt();
        else if (_handshake.Exception is not null || !tls.Records.HasPendingRead) End();
    }

    private async Task AuthenticateAsync(LoopTlsSession tls)
    {
        var options = new SslServerAuthenticationOptions { ServerCertificateContext = _certificate!.Context, AllowRenegotiation = false };
        _clients?.Request(options, client => ClientCertificate = client);
        await tls.Stream.AuthenticateAsServerAsync(options).ConfigureAwait(false);
    }

    private void EndInput()
    {
        IsInputEnded = true;
        _pump.SetReading(false);
        if (_isShutDown) Close();
        else _handler.OnProgress();
    }

    private void Send()
    {
        for (var limit = SentBytes + IterationBytes; UnsentBytes > 0 && _pump.CanSend;)
        {
            if (_wire.Length == 0)
            {
                if (IsHandshaking) throw new IOException("the TLS handshake is not complete");
                _tls!.Encrypt(_output.First);
                _output.Consume(_output.First.Length);
            }

            var sent = _pump.Send(_wire.First.Span);
            if (sent > 0 && !IsClosed) _wire.Consume(sent);
            SentBytes += sent;
            if (SentBytes >= limit && UnsentBytes > 0) _pump.PauseSending();
        }
    }

    private void ShutDown()
    {
        if (_isShutDown) return;
        _isShutDown = true;
        // The closing TLS alert is sent only if the socket accepts it at once.
        if (!IsHandshaking && _tls?.Stream.ShutdownAsync() is { IsCompleted: true, Exception: null }) _pump.Send(_wire.First.Span);
        _wire.Clear();
        if (IsInputEnded) Close();
        else _pump.Shutdown(SocketShutdown.Send);
    }

    private void DropUnread()
    {
        if (_unread.Array is { } array) ArrayPool<byte>.Shared.Return(array);
        _unread = default;
    }
}
