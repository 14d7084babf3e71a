using System.Buffers;
using System.Net.Sockets;
using System.Threading.Tasks.Sources;

namespace AkkaKv.Protocol;

/// <summary>
/// The stream beneath the <c>SslStream</c> of a <see cref="LoopTls"/>. Synchronous calls, which the handshake makes, use the socket.
/// Asynchronous calls use buffers that the event loop fills and drains, until <see cref="Detach"/> is called.
/// </summary>
/// <remarks><c>SslStream</c> cannot handle "would block", so a read stays pending until <see cref="Advance"/> completes it.</remarks>
internal sealed class TlsRecordStream(Socket socket) : NetworkStream(socket, ownsSocket: true), IValueTaskSource<int>
{
    private const int ReceiveBytes = 64 * 1024;

    private byte[]? _buffer;
    private ReadOnlyMemory<byte> _unread;
    private Memory<byte> _target;
    private ManualResetValueTaskSourceCore<int> _pendingRead;
    private bool _isDetached;

    /// <summary>Collects the records that <c>SslStream</c> writes.</summary>
    public ArrayBufferWriter<byte> Output { get; set; } = new();

    /// <summary>True if <c>SslStream</c> has consumed all received bytes and is waiting for more.</summary>
    public bool HasPendingRead { get; private set; }

    /// <summary>The buffer for the next read from the socket.</summary>
    public Memory<byte> GetMemory() => _buffer ??= new byte[ReceiveBytes];

    /// <summary>Passes the bytes written to <see cref="GetMemory"/> to the pending read, which resumes on this thread.</summary>
    public void Advance(int count)
    {
        Invariant.Assert(HasPendingRead);
        _unread = _buffer.AsMemory(0, count);
        HasPendingRead = false;
        _pendingRead.SetResult(CopyUnread(_target));
    }

    /// <summary>Makes asynchronous calls use the socket too.</summary>
    public void Detach() => _isDetached = true;

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_isDetached) return base.ReadAsync(buffer, cancellationToken);
        if (!_unread.IsEmpty) return new ValueTask<int>(CopyUnread(buffer));
        (_target, HasPendingRead) = (buffer, true);
        _pendingRead.Reset();
        return new ValueTask<int>(this, _pendingRead.Version);
    }

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_isDetached) return base.WriteAsync(buffer, cancellationToken);
        Output.Write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    int IValueTaskSource<int>.GetResult(short token) => _pendingRead.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _pendingRead.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(Action<object?> next, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _pendingRead.OnCompleted(next, state, token, flags);

    private int CopyUnread(Memory<byte> target)
    {
        var count = Math.Min(target.Length, _unread.Length);
        _unread[..count].CopyTo(target);
        _unread = _unread[count..];
        return count;
    }
}
