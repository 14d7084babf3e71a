using System.Buffers;
using System.Threading.Tasks.Sources;

namespace AkkaKv.Protocol;

/// <summary>The stream beneath the <c>SslStream</c> of a <see cref="LoopTlsSession"/>. It holds no buffer while it is idle.</summary>
/// <remarks><c>SslStream</c> cannot handle "would block", so a read stays pending until <see cref="Advance"/> completes it.</remarks>
internal sealed class TlsRecordStream : Stream, IValueTaskSource<int>
{
    private readonly ByteQueue _unread = new();
    private Memory<byte> _target;
    private ManualResetValueTaskSourceCore<int> _pendingRead;

    /// <summary>Collects the records that <c>SslStream</c> writes.</summary>
    public IBufferWriter<byte>? Output { get; set; }

    /// <summary>While set, all reads and writes use this stream instead of memory. It must be null on an event loop.</summary>
    public Stream? Network { get; set; }

    /// <summary>True if <c>SslStream</c> has consumed all received bytes and is waiting for more.</summary>
    public bool HasPendingRead { get; private set; }

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    /// <summary>The buffer for the next read from the socket.</summary>
    public Span<byte> GetSpan(int bytes) => _unread.GetSpan(bytes)[..bytes];

    /// <summary>Adds the bytes written to <see cref="GetSpan"/>. A pending read resumes on this thread.</summary>
    public void Advance(int count)
    {
        _unread.Advance(count);
        if (!HasPendingRead) return;
        HasPendingRead = false;
        var target = _target;
        _target = default;
        _pendingRead.SetResult(CopyUnread(target));
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (Network is not null) return Network.ReadAsync(buffer, cancellationToken);
        if (!_unread.Memory.IsEmpty) return new ValueTask<int>(CopyUnread(buffer));
        (_target, HasPendingRead) = (buffer, true);
        _pendingRead.Reset();
        return new ValueTask<int>(this, _pendingRead.Version);
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (Network is not null) return Network.WriteAsync(buffer, cancellationToken);
        Output!.Write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    public override int Read(byte[] buffer, int offset, int count) =>
        Network?.Read(buffer, offset, count) ?? throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count)
    {
        if (Network is not null) Network.Write(buffer, offset, count);
        else Output!.Write(buffer.AsSpan(offset, count));
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override void Flush() => Network?.Flush();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    int IValueTaskSource<int>.GetResult(short token) => _pendingRead.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _pendingRead.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(Action<object?> next, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _pendingRead.OnCompleted(next, state, token, flags);

    protected override void Dispose(bool disposing)
    {
        if (disposing) Network?.Dispose();
        _unread.Clear();
        base.Dispose(disposing);
    }

    private int CopyUnread(Memory<byte> target)
    {
        var count = Math.Min(target.Length, _unread.Memory.Length);
        _unread.Memory[..count].CopyTo(target);
        _unread.Dequeue(count);
        return count;
    }
}
