using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Security.Authentication;
using System.Threading.Tasks.Sources;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The TLS session of a <see cref="RedisSocket"/>. It works in memory, and the event loop does all the I/O.</summary>
/// <remarks>
/// <see cref="LoopTls"/> suits the few connections between nodes: it takes a thread for the handshake and keeps a buffer. Here, a client
/// that stalls its handshake holds no thread, and an idle one holds no buffer. Each step of the handshake runs on the thread pool, because
/// a signature takes as long as hundreds of commands.
/// </remarks>
/// <param name="certificate">The server's certificate.</param>
/// <param name="records">Receives the encrypted output.</param>
[SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly", Justification = "Each result is consumed once, after it completes.")]
internal sealed class RedisTls(ServerCertificate certificate, OutputBuffer records) : IDisposable
{
    private readonly MemoryTransport _transport = new();
    private SslStream? _stream;
    private Task? _handshake;

    /// <summary>A zero-byte read, which completes when plaintext is available, and needs no buffer meanwhile.</summary>
    private ValueTask<int>? _readable;
    private bool _isDisposed;

    public OutputBuffer Records => records;

    public bool IsEstablished { get; private set; }

    /// <summary>True while a step of the handshake runs. The thread pool then owns the stream and its transport.</summary>
    public bool IsBusy { get; private set; }

    /// <summary>Processes part of the client's handshake, and completes on the loop. Returns false if the handshake has failed.</summary>
    public async Task<bool> ContinueHandshakeAsync(byte[] received, EventLoop loop)
    {
        IsBusy = true;
        var output = new ArrayBufferWriter<byte>();
        await Task.Run(() =>
        {
            _transport.Output = output;
            _stream ??= new SslStream(_transport);
            _handshake ??= AuthenticateAsync();
            _transport.Append(received);
        }).ConfigureAwait(false);
        await loop.Resume();
        IsBusy = false;
        if (_isDisposed)
        {
            _stream!.Dispose();
            return false;
        }

        records.Write(output.WrittenSpan);
        _transport.Output = records;
        IsEstablished = _handshake!.IsCompletedSuccessfully;
        return IsEstablished || (_handshake.Exception is null && _transport.HasPendingRead);
    }

    /// <summary>Takes bytes from the socket.</summary>
    public void Append(ReadOnlySpan<byte> received) => _transport.Append(received);

    /// <summary>Returns false if the session has failed.</summary>
    /// <param name="buffer">Receives the plaintext.</param>
    /// <param name="count">The number of bytes; 0 if the client has ended the session, and -1 if no record is complete.</param>
    public bool TryDecrypt(Memory<byte> buffer, out int count)
    {
        count = -1;
        try
        {
            var readable = _readable ??= _stream!.ReadAsync(Memory<byte>.Empty);
            if (!readable.IsCompleted) return _transport.HasPendingRead;
            _readable = null;
            readable.GetAwaiter().GetResult();
            var read = _stream!.ReadAsync(buffer);
            if (read.IsCompleted) count = read.GetAwaiter().GetResult();
            return count >= 0;
        }
        catch (Exception e) when (IsSessionError(e))
        {
            return false;
        }
    }

    /// <summary>Moves the first chunk of plaintext to <see cref="Records"/>. Returns false if the session has failed.</summary>
    public bool TryEncrypt(OutputBuffer plaintext)
    {
        if (!IsEstablished) return false;
        try
        {
            var write = _stream!.WriteAsync(plaintext.First);
            if (!write.IsCompleted) return false;
            write.GetAwaiter().GetResult();
            plaintext.Consume(plaintext.First.Length);
            return true;
        }
        catch (Exception e) when (IsSessionError(e))
        {
            return false;
        }
    }

    /// <summary>Writes the alert that tells the client that the output is complete.</summary>
    public bool TryEnd()
    {
        try
        {
            return _stream!.ShutdownAsync() is { IsCompleted: true, Exception: null };
        }
        catch (Exception e) when (IsSessionError(e))
        {
            return false;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _isDisposed = true;
        if (!IsBusy) _stream?.Dispose();
        records.Clear();
    }

    private static bool IsSessionError(Exception e) => e is IOException or AuthenticationException or InvalidOperationException;

    private async Task AuthenticateAsync() => await _stream!.AuthenticateAsServerAsync(
        new SslServerAuthenticationOptions { ServerCertificateContext = certificate.Context, AllowRenegotiation = false })
        .ConfigureAwait(false);

    /// <summary>The stream beneath the <see cref="SslStream"/>. A read stays pending until <see cref="Append"/> completes it.</summary>
    private sealed class MemoryTransport : Stream, IValueTaskSource<int>
    {
        private ManualResetValueTaskSourceCore<int> _pendingRead;
        private Memory<byte> _target;
        private ArraySegment<byte> _unread;

        public IBufferWriter<byte>? Output { get; set; }

        public bool HasPendingRead { get; private set; }

        public override bool CanRead => true;

        public override bool CanWrite => true;

        public override bool CanSeek => false;

        public override long Length => throw new NotSupportedException();

        public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

        /// <summary>Passes bytes to the pending read, which resumes on this thread.</summary>
        public void Append(ReadOnlySpan<byte> received)
        {
            if (received.IsEmpty) return;
            var earlier = _unread;
            var length = earlier.Count + received.Length;
            _unread = new ArraySegment<byte>(ArrayPool<byte>.Shared.Rent(length), 0, length);
            earlier.AsSpan().CopyTo(_unread);
            received.CopyTo(_unread.AsSpan(earlier.Count));
            if (!HasPendingRead) return;
            var target = _target;
            (_target, HasPendingRead) = (default, false);
            _pendingRead.SetResult(CopyUnread(target.Span));
        }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (_unread.Count > 0) return new ValueTask<int>(CopyUnread(buffer.Span));
            (_target, HasPendingRead) = (buffer, true);
            _pendingRead.Reset();
            return new ValueTask<int>(this, _pendingRead.Version);
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            Output!.Write(buffer.Span);
            return ValueTask.CompletedTask;
        }

        public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public override void Flush()
        {
        }

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => Output!.Write(buffer.AsSpan(offset, count));

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        int IValueTaskSource<int>.GetResult(short token) => _pendingRead.GetResult(token);

        ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _pendingRead.GetStatus(token);

        void IValueTaskSource<int>.OnCompleted(Action<object?> next, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
            _pendingRead.OnCompleted(next, state, token, flags);

        private int CopyUnread(Span<byte> target)
        {
            var count = Math.Min(target.Length, _unread.Count);
            _unread.AsSpan(0, count).CopyTo(target);
            _unread = _unread[count..];
            if (_unread.Count > 0) return count;
            ArrayPool<byte>.Shared.Return(_unread.Array!);
            _unread = default;
            return count;
        }
    }
}
