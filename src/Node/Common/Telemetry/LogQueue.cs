namespace AkkaKv.Node;

/// <summary>Writes log lines in order on its own thread, so that a stalled log blocks no other thread. Thread-safe.</summary>
/// <remarks>
/// A full queue drops lines until it is half empty, and then reports their number at the position of the gap. The thread ends when it is
/// idle, so the queue needs no disposal.
/// </remarks>
/// <param name="limit">The maximum number of waiting lines.</param>
internal sealed class LogQueue(int limit = 10_000)
{
    private static readonly TimeSpan IdleLimit = TimeSpan.FromSeconds(10);

    /// <summary>Guards all fields. It is pulsed when a line arrives, and when the last one has been written.</summary>
    private readonly object _gate = new();
    private readonly Queue<Line> _lines = new();
    private Thread? _writer;
    private bool _isWriting;
    private long _dropped;

    /// <summary>How long <see cref="Flush"/> waits.</summary>
    public TimeSpan FlushLimit { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Called for each line that is dropped or cannot be written. It must not block.</summary>
    public Action OnDropped { get; init; } = () => { };

    /// <summary>Writes the notice for a number of dropped lines. Called on the queue's thread.</summary>
    public Action<long> ReportDropped { get; set; } = _ => { };

    /// <summary>Queues a write, which runs in the caller's execution context so that it sees the caller's logging scopes.</summary>
    public void Post(Action write)
    {
        // A queued write may pass through another logger that uses this queue.
        if (Thread.CurrentThread == Volatile.Read(ref _writer)) write();
        else if (!TryAdd(new Line(write, ExecutionContext.Capture()))) OnDropped();
    }

    /// <summary>Waits until all lines have been written. Returns false if that takes longer than <see cref="FlushLimit"/>.</summary>
    public bool Flush()
    {
        var deadline = Environment.TickCount64 + (long)FlushLimit.TotalMilliseconds;
        lock (_gate)
        {
            while (_isWriting || _lines.Count > 0)
            {
                var left = deadline - Environment.TickCount64;
                if (left <= 0) return false;
                Monitor.Wait(_gate, TimeSpan.FromMilliseconds(left));
            }

            return true;
        }
    }

    private bool TryAdd(Line line)
    {
        lock (_gate)
        {
            if (_dropped > 0 || _lines.Count >= limit)
            {
                _dropped++;
                return false;
            }

            _lines.Enqueue(line);
            Monitor.PulseAll(_gate);
            if (_writer is not null) return true;
            _writer = new Thread(Run) { Name = "akkakv-log", IsBackground = true };
            _writer.UnsafeStart();
            return true;
        }
    }

    private void Run()
    {
        while (Take() is { } line)
        {
            try
            {
                if (line.Context is null) line.Write();
                else ExecutionContext.Run(line.Context, static write => ((Action)write!)(), line.Write);
            }
            catch (Exception)
            {
                OnDropped();
            }
        }
    }

    /// <summary>Waits for the next line. Returns null if the thread must end.</summary>
    private Line? Take()
    {
        lock (_gate)
        {
            if (_dropped > 0 && _lines.Count <= limit / 2)
            {
                var dropped = _dropped;
                _dropped = 0;
                _lines.Enqueue(new Line(() => ReportDropped(dropped), null));
            }

            if (_lines.Count == 0)
            {
                _isWriting = false;
                Monitor.PulseAll(_gate);
                Monitor.Wait(_gate, IdleLimit);
            }

            _isWriting = _lines.TryDequeue(out var line);
            if (!_isWriting) _writer = null;
            return line;
        }
    }

    private sealed record Line(Action Write, ExecutionContext? Context);
}
