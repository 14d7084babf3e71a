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
/// <para>The public members are thread-safe. All other state belongs to the loop's thread.</para>
/// </remarks>
internal sealed class LoopHttpConnection : DefaultConnectionContext, ISocketHandler, IMemoryPoolFeature
{
    private const int InputLimitBytes = 1024 * 1024;
    private const int OutputLimitBytes = 64 * 1024;
    private const int SmallReadBytes = 2 * 1024;
    private const int LargeReadBytes = 64 * 1024;

    private readonly SocketPump _pump;
    private readonly Pipe _input;
    private readonly Pipe _output;
    private readonly CancellationTokenSource _closed = new();
    private readonly TaskCompletionSource _finished = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _resumesOnLoop;
    private int _readBytes = SmallReadBytes;

    /// <summary>Incomplete while the socket's send buffer is full.</summary>
    private TaskCompletionSource? _writable;

    /// <summary>The callbacks of <see cref="BaseConnectionContext.ConnectionClosed"/>. Not null once the input has ended.</summary>
    private Task? _closedCallbacks;

    /// <summary>Starts serving an accepted socket.</summary>
    /// <exception cref="SocketException">The connection has already been reset.</exception>
    public LoopHttpConnection(Socket socket, EventLoop loop, MemoryPool<byte> pool)
    {
        (socket.NoDelay, socket.Blocking) = (true, false);
        (_pump, LocalEndPoint, RemoteEndPoint) = (new SocketPump(socket, loop, this), socket.LocalEndPoint, socket.RemoteEndPoint);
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
    public override void Abort(ConnectionAbortedException? abortReason) => _pump.Loop.Post(_ => Close(abortReason), this);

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

    void ISocketHandler.OnReadable()
    {
        var buffer = _input.Writer.GetSpan(_readBytes);
        var count = _pump.Receive(buffer);
        if (count == 0) EndInput(null);
        if (count <= 0) return;
        _readBytes = count == buffer.Length ? LargeReadBytes : SmallReadBytes;
        _input.Writer.Advance(count);
        _ = FlushInputAsync();
    }

    void ISocketHandler.OnWritable() => _writable?.TrySetResult();

    void ISocketHandler.OnClosed(Exception? reason)
    {
        if (reason is SocketException) reason = new ConnectionResetException(reason.Message, reason);
        EndInput(reason ?? new ConnectionAbortedException("The connection was closed."));
        _output.Reader.CancelPendingRead();
        _writable?.TrySetResult();
    }

    private async Task FlushInputAsync()
    {
        var flush = _input.Writer.FlushAsync();
        if (!flush.IsCompleted) _pump.SetReading(false);
        if ((await flush.ConfigureAwait(false)).IsCompleted) EndInput(null);
        else if (_closedCallbacks is null) _pump.SetReading(true);
    }

    /// <summary>Sends Kestrel's output until the connection ends. Every await resumes on the loop.</summary>
    private async Task RunAsync()
    {
        try
        {
            _pump.Start();
            while (!_pump.IsClosed)
            {
                var read = await _output.Reader.ReadAsync().ConfigureAwait(false);
                var unsent = read.Buffer.IsEmpty || _pump.IsClosed ? read.Buffer : read.Buffer.Slice(Send(read.Buffer));
                var isSent = unsent.IsEmpty;
                _output.Reader.AdvanceTo(unsent.Start);
                if (_pump.IsClosed || (isSent && read.IsCompleted)) break;
                if (isSent) continue;
                _writable = new TaskCompletionSource();
                _pump.PauseSending();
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
    private int Send(ReadOnlySequence<byte> bytes) => bytes.IsSingleSegment ? _pump.Send(bytes.FirstSpan) : _pump.Send(SegmentsOf(bytes));

    private static List<ArraySegment<byte>> SegmentsOf(ReadOnlySequence<byte> bytes)
    {
        var segments = new List<ArraySegment<byte>>();
        foreach (var memory in bytes) segments.Add(MemoryMarshal.TryGetArray(memory, out var segment) ? segment : memory.ToArray());
        return segments;
    }

    private void EndInput(Exception? reason)
    {
        if (_closedCallbacks is not null) return;
        _pump.SetReading(false);
        _input.Writer.Complete(reason);
        _closedCallbacks = _closed.CancelAsync();
    }

    /// <param name="reason">Why the connection is reset; null to close it normally.</param>
    private void Close(Exception? reason)
    {
        if (reason is null) _pump.Shutdown(SocketShutdown.Both);
        _pump.Close(reason, reset: reason is not null);
    }

    /// <summary>Resumes a pipe's reader or writer. It never runs one inline, so neither side is reentered.</summary>
    private sealed class Scheduler(LoopHttpConnection connection, bool isForKestrel) : PipeScheduler
    {
        public override void Schedule(Action<object?> action, object? state)
        {
            if (!isForKestrel || connection.ResumesOnLoop) connection._pump.Loop.Post(action, state!);
            else System.Threading.ThreadPool.UnsafeQueueUserWorkItem(action, state, preferLocal: false);
        }
    }
}
