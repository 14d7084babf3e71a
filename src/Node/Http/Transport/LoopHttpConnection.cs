using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace AkkaKv.Node;

/// <summary>An HTTP connection whose socket an event loop reads and writes. Kestrel sees a pair of pipes.</summary>
/// <remarks>
/// <para>Buffer limits and closing behavior match Kestrel's socket transport: the loop stops reading while the input pipe is full, and
/// Kestrel's writes wait while the output pipe is full.</para>
/// <para>The public members are thread-safe, except those that the loop calls. All other state belongs to the loop's thread.</para>
/// </remarks>
internal sealed class LoopHttpConnection : DefaultConnectionContext, ILoopSocket, IMemoryPoolFeature
{
    private const int InputLimitBytes = 1024 * 1024;
    private const int OutputLimitBytes = 64 * 1024;
    private const int SmallReadBytes = 2 * 1024;
    private const int LargeReadBytes = 64 * 1024;

    private readonly EventLoop _loop;
    private readonly Pipe _input;
    private readonly Pipe _output;
    private readonly CancellationTokenSource _closed = new();
    private readonly TaskCompletionSource _finished = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _resumesOnLoop;
    private int _readBytes = SmallReadBytes;
    private bool _isReading = true;
    private bool _isSocketClosed;

    /// <summary>Not null while the socket's send buffer is full.</summary>
    private TaskCompletionSource? _writable;

    /// <summary>The callbacks of <see cref="BaseConnectionContext.ConnectionClosed"/>. Not null once the input has ended.</summary>
    private Task? _closedCallbacks;

    /// <summary>Starts serving an accepted socket.</summary>
    /// <exception cref="SocketException">The connection has already been reset.</exception>
    public LoopHttpConnection(Socket socket, EventLoop loop, MemoryPool<byte> pool)
    {
        (socket.NoDelay, socket.Blocking) = (true, false);
        (Socket, _loop, LocalEndPoint, RemoteEndPoint) = (socket, loop, socket.LocalEndPoint, socket.RemoteEndPoint);
        var (ours, kestrels) = (new Scheduler(this, isForKestrel: false), new Scheduler(this, isForKestrel: true));
        _input = new Pipe(new PipeOptions(null, kestrels, ours, InputLimitBytes, InputLimitBytes / 2, useSynchronizationContext: false));
        _output = new Pipe(new PipeOptions(null, ours, kestrels, OutputLimitBytes, OutputLimitBytes / 2, useSynchronizationContext: false));
        Transport = new DuplexPipe(_input.Reader, _output.Writer);
        ConnectionClosed = _closed.Token;
        MemoryPool = pool;
        Features.Set<IMemoryPoolFeature>(this);
        Features.Set(this);
        loop.Post(static connection => _ = ((LoopHttpConnection)connection).RunAsync(), this);
    }

    /// <inheritdoc/>
    public Socket Socket { get; }

    /// <summary>Kestrel's own pool. If Kestrel falls back to the shared pool, a response's <c>BodyWriter</c> gets empty buffers.</summary>
    public MemoryPool<byte> MemoryPool { get; }

    /// <summary>
    /// Whether Kestrel continues on the loop after it has waited for this connection. Otherwise it continues on the thread pool, which is
    /// where the TLS handshake and the first request run.
    /// </summary>
    public bool ResumesOnLoop
    {
        get => _resumesOnLoop;
        set => _resumesOnLoop = value;
    }

    /// <summary>Resets the connection. Kestrel passes null to close it normally.</summary>
    public override void Abort(ConnectionAbortedException? abortReason) => _loop.Post(_ => Close(abortReason), this);

    /// <summary>Sends the remaining output and closes the connection.</summary>
    public override async ValueTask DisposeAsync()
    {
        await _input.Reader.CompleteAsync().ConfigureAwait(false);
        await _output.Writer.CompleteAsync().ConfigureAwait(false);
        await _finished.Task.ConfigureAwait(false);
        await _closedCallbacks!.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _closed.Dispose();
        await base.DisposeAsync().ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public void Ready(bool canRead, bool canSend)
    {
        if (canSend) ResumeSending();
        if (!canRead || _isSocketClosed) return;
        if (_isReading) Receive();
        // Only a failure is reported while the socket is not watched for data.
        else Fail(SocketError.ConnectionReset);
    }

    /// <inheritdoc/>
    public void EndIteration()
    {
    }

    private void Receive()
    {
        var buffer = _input.Writer.GetMemory(_readBytes);
        var count = Socket.Receive(buffer.Span, SocketFlags.None, out var error);
        if (count > 0)
        {
            _readBytes = count == buffer.Length ? LargeReadBytes : SmallReadBytes;
            _input.Writer.Advance(count);
            _ = FlushInputAsync();
        }
        else if (error == SocketError.Success)
        {
            EndInput(null);
        }
        else if (error != SocketError.WouldBlock)
        {
            Fail(error);
        }
    }

    private async Task FlushInputAsync()
    {
        var flush = _input.Writer.FlushAsync();
        if (!flush.IsCompleted) SetReading(false);
        if ((await flush.ConfigureAwait(false)).IsCompleted) EndInput(null);
        else if (_closedCallbacks is null) SetReading(true);
    }

    /// <summary>Sends Kestrel's output until the connection ends. Every await resumes on the loop.</summary>
    private async Task RunAsync()
    {
        try
        {
            _loop.Add(this);
            while (!_isSocketClosed)
            {
                var read = await _output.Reader.ReadAsync().ConfigureAwait(false);
                var unsent = read.Buffer.IsEmpty || _isSocketClosed ? read.Buffer : read.Buffer.Slice(Send(read.Buffer));
                var isSent = unsent.IsEmpty;
                _output.Reader.AdvanceTo(unsent.Start);
                if (_isSocketClosed || (isSent && read.IsCompleted)) break;
                if (isSent) continue;
                _writable = new TaskCompletionSource();
                _loop.Watch(this, _isReading, wantsWrite: true);
                await _writable.Task.ConfigureAwait(false);
            }
        }
        catch (IOException e)
        {
            Close(e);
        }
        finally
        {
            Close(null);
            _output.Reader.Complete();
            _finished.SetResult();
        }
    }

    /// <summary>Returns the number of bytes that the socket accepted.</summary>
    private int Send(ReadOnlySequence<byte> bytes)
    {
        var sent = bytes.IsSingleSegment
            ? Socket.Send(bytes.FirstSpan, SocketFlags.None, out var error)
            : Socket.Send(SegmentsOf(bytes), SocketFlags.None, out error);
        if (error is not (SocketError.Success or SocketError.WouldBlock)) Fail(error);
        return sent;
    }

    private static List<ArraySegment<byte>> SegmentsOf(ReadOnlySequence<byte> bytes)
    {
        var segments = new List<ArraySegment<byte>>();
        foreach (var memory in bytes) segments.Add(MemoryMarshal.TryGetArray(memory, out var segment) ? segment : memory.ToArray());
        return segments;
    }

    private void ResumeSending()
    {
        if (_writable is not { } writable) return;
        _writable = null;
        _loop.Watch(this, _isReading, wantsWrite: false);
        writable.SetResult();
    }

    private void SetReading(bool isReading)
    {
        if (_isReading == isReading) return;
        _isReading = isReading;
        _loop.Watch(this, isReading, wantsWrite: _writable is not null);
    }

    private void EndInput(Exception? reason)
    {
        if (_closedCallbacks is not null) return;
        SetReading(false);
        _input.Writer.Complete(reason);
        _closedCallbacks = _closed.CancelAsync();
    }

    private void Fail(SocketError error)
    {
        var cause = new SocketException((int)error);
        Close(new ConnectionResetException(cause.Message, cause));
    }

    /// <param name="reason">Why the connection is reset; null to close it normally.</param>
    private void Close(Exception? reason)
    {
        if (_isSocketClosed) return;
        _isSocketClosed = true;
        _loop.Remove(this);
        if (reason is null) ShutDown();
        else Socket.Close(timeout: 0);
        EndInput(reason ?? new ConnectionAbortedException("The connection was closed."));
        _output.Reader.CancelPendingRead();
        ResumeSending();
    }

    private void ShutDown()
    {
        try
        {
            Socket.Shutdown(SocketShutdown.Both);
        }
        catch (SocketException)
        {
            // The client has already reset the connection.
        }

        Socket.Dispose();
    }

    /// <summary>Resumes a pipe's reader or writer. It never runs one inline, so neither side is reentered.</summary>
    private sealed class Scheduler(LoopHttpConnection connection, bool isForKestrel) : PipeScheduler
    {
        public override void Schedule(Action<object?> action, object? state)
        {
            if (!isForKestrel || connection.ResumesOnLoop) connection._loop.Post(action, state!);
            else System.Threading.ThreadPool.UnsafeQueueUserWorkItem(action, state, preferLocal: false);
        }
    }
}
