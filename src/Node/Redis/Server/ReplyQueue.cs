using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How a command may overlap with the other commands of its connection.</summary>
internal enum Overlap : byte
{
    /// <summary>Starts once all earlier commands have finished, and finishes before the next command is parsed.</summary>
    Never,

    /// <summary>A command that can return a whole value, and starts without waiting for earlier commands.</summary>
    Read,

    /// <summary>A write with a short reply that starts without waiting for earlier commands.</summary>
    Write,

    /// <summary>Waits for all earlier commands except those of its own kind.</summary>
    Pipelined,
}

/// <summary>Tracks a connection's commands in flight, and writes their replies in the order of the commands.</summary>
/// <param name="connection">Receives the replies.</param>
/// <param name="group">Provides the loop and the budgets.</param>
/// <param name="input">Takes back the memory of finished commands.</param>
internal sealed class ReplyQueue(RedisConnection connection, ConnectionGroup group, InputMemory input)
{
    private const int CommandLimit = 1024;
    private const int CommandBytesLimit = 4 * 1024 * 1024;

    /// <summary>More would enlarge batches, but also the output after a sudden change from small replies to large ones.</summary>
    private const int ReadLimit = 256;

    private const int InitialReadLimit = 16;

    /// <summary>The target for the total size of the replies to the reads in flight.</summary>
    private const int ReadBytes = 2 * 1024 * 1024;

    /// <summary>Smaller replies are bounded by the number of commands in flight.</summary>
    private const int SmallReplyBytes = 4 * 1024;

    private const int KeptEntries = 4096;

    /// <summary>Unused entries, shared by the connections of this thread's loop.</summary>
    [ThreadStatic]
    private static Stack<Entry>? _free;

    private Entry? _first;
    private Entry? _last;
    private int _count;
    private int _reads;
    private int _pipelined;
    private int _commandBytes;

    /// <summary>Adapts to the size of recent replies, which is not known in advance.</summary>
    private int _readLimit = InitialReadLimit;
    private long _lastReadBytes = ReadBytes;

    /// <summary>The reply that is being encoded. It precedes all entries.</summary>
    private LargeReplyWriter? _large;

    public bool IsEmpty => _first is null && _large is null;

    public bool IsWritingLargeReply => _large is not null;

    /// <summary>True while a command runs that may change how later input is handled, such as <c>AUTH</c>.</summary>
    public bool IsExclusive { get; private set; }

    /// <summary>The size of the pushed messages and large replies that wait for earlier replies.</summary>
    public long HeldBytes { get; private set; }

    public bool IsFull =>
        _count >= CommandLimit || _commandBytes >= (group.Input.IsScarce ? InputMemory.SmallCommandBytes : CommandBytesLimit);

    /// <summary>A reply is charged to its user only when it is ready, so those in flight may take at most one second's bytes.</summary>
    private bool IsWithinRate => _reads == 0 || connection.Gate.BytesPerSecond is not (> 0 and var rate) || _reads * _lastReadBytes < rate;

    public bool CanStart(Overlap overlap) => overlap switch
    {
        Overlap.Never => IsEmpty,
        Overlap.Read => _reads < _readLimit && IsWithinRate,
        Overlap.Pipelined => _pipelined == _count,
        _ => true,
    };

    /// <summary>Runs a command. Its place in the queue is taken first, so that messages that it pushes follow its reply.</summary>
    public void Start(RedisCommand command, CommandArguments arguments, InputLease lease, Overlap overlap, in StartedCommand started)
    {
        var entry = Enqueue();
        (entry.Overlap, entry.Input) = (overlap, lease);
        entry.Counters = group.Statistics[command];
        entry.Started = started;
        Count(entry, 1);
        entry.Run(connection.Session, command, arguments);
    }

    /// <summary>Writes an error or a pushed message after the replies to all commands that have started.</summary>
    public void Append(in RespValue message)
    {
        if (IsEmpty)
        {
            connection.Write(message);
            return;
        }

        var entry = Enqueue();
        (entry.Reply, entry.IsDone) = (message, true);
        Hold(entry, SizeOf(message));
    }

    public void ContinueLargeReply() => _large?.Continue();

    private void Hold(Entry entry, long bytes)
    {
        HeldBytes += entry.HeldBytes = bytes;
        group.Output.Take(bytes);
    }

    /// <summary>Writes a command's reply, or counts it as unread output while it waits for earlier ones.</summary>
    private void Finish(Entry entry)
    {
        entry.IsDone = true;
        entry.Counters!.Calls++;
        var now = Time.GetTimestamp();
        entry.Counters.Duration += Time.GetElapsedTime(entry.Started.Ticket.StartedAt, now);
        connection.Gate.Finish(entry.Started, entry.Reply, now);
        entry.Started = default;
        if (entry.Reply.IsError) entry.Counters.FailedCalls++;
        if (entry == _first && _large is null)
        {
            WriteFinished();
        }
        else if (connection.IsClosed)
        {
            entry.Reply = default;
        }
        else if (ReplyBudget.SizeOf(entry.Reply) is > SmallReplyBytes and var bytes)
        {
            Hold(entry, bytes);
            group.Server.OutputLimiter.Enforce();
        }
    }

    private Entry Enqueue()
    {
        var entry = _free is { Count: > 0 } free ? free.Pop() : new Entry();
        entry.Queue = this;
        if (_last is null) _first = entry;
        else _last.Next = entry;
        return _last = entry;
    }

    private void Count(Entry entry, int change)
    {
        _count += change;
        _commandBytes += change * entry.Input.Bytes;
        if (entry.Overlap == Overlap.Never) IsExclusive = change > 0;
        else if (entry.Overlap == Overlap.Read) _reads += change;
        else if (entry.Overlap == Overlap.Pipelined) _pipelined += change;
    }

    private void WriteFinished()
    {
        while (_large is null && _first is { IsDone: true } entry)
        {
            if ((_first = entry.Next) is null) _last = null;
            if (entry.Overlap is not null) Count(entry, -1);
            HeldBytes -= entry.HeldBytes;
            group.Output.Return(entry.HeldBytes);
            input.Return(entry.Input);
            var written = Write(entry.Reply);
            if (entry.Overlap == Overlap.Read)
            {
                _readLimit = (int)Math.Clamp(ReadBytes / (written + 1), 1, Math.Min(_readLimit + 1, ReadLimit));
                _lastReadBytes = written;
            }

            entry.Clear();
            if ((_free ??= new()).Count < KeptEntries) _free.Push(entry);
        }
    }

    /// <summary>Encodes a reply, or begins to. Returns its approximate size in bytes.</summary>
    private long Write(in RespValue reply)
    {
        var size = ReplyBudget.Of(reply);
        if (size.Bytes < LargeReplyWriter.MinimumBytes || connection.IsClosed) return connection.Write(reply);
        _large = new LargeReplyWriter(connection, group, reply, size, OnLargeReplyEnded);
        connection.Session.Pipeline.Pause();
        _large.Continue();
        return size.Bytes;
    }

    private void OnLargeReplyEnded()
    {
        _large = null;
        WriteFinished();
        connection.ResumePipeline();
        connection.ScheduleResume();
    }

    /// <summary>Estimates the memory that a message holds.</summary>
    private static long SizeOf(in RespValue message)
    {
        var bytes = 64L + message.Bytes.Length;
        foreach (var item in message.Items) bytes += SizeOf(item);
        return bytes;
    }

    private void ResumeConnection() => connection.ScheduleResume();

    private EventLoop Loop => group.Loop;

    private TimeProvider Time => group.Server.Services.Cluster.Time;

    private RespValue Fail(Exception e) => group.Server.ReportFailure(e);

    /// <summary>A command in flight or a message, as a node of the queue.</summary>
    private sealed class Entry
    {
        private readonly Action _onCompleted;
        private ConfiguredValueTaskAwaitable<RespValue>.ConfiguredValueTaskAwaiter _running;

        public Entry() => _onCompleted = OnCompleted;

        public ReplyQueue? Queue { get; set; }

        public Entry? Next { get; set; }

        /// <summary>Null for a message.</summary>
        public Overlap? Overlap { get; set; }

        public InputLease Input { get; set; }

        public CommandStatistics.Counters? Counters { get; set; }

        public StartedCommand Started { get; set; }

        public long HeldBytes { get; set; }

        public RespValue Reply { get; set; }

        public bool IsDone { get; set; }

        public void Run(RedisSession session, RedisCommand command, CommandArguments arguments)
        {
            ValueTask<RespValue> reply;
            try
            {
                reply = CommandExecutor.RunAsync(session, command, arguments);
            }
            catch (Exception e)
            {
                reply = ValueTask.FromException<RespValue>(e);
            }

            _running = reply.ConfigureAwait(false).GetAwaiter();
            if (_running.IsCompleted) Complete();
            else _running.UnsafeOnCompleted(_onCompleted);
        }

        public void Clear() =>
            (Queue, Next, Overlap, Input, HeldBytes, Reply, IsDone, _running) = (null, null, null, default, 0, default, false, default);

        private void OnCompleted()
        {
            var queue = Queue!;
            if (!queue.Loop.IsHere)
            {
                queue.Loop.Post(static entry => ((Entry)entry).OnCompleted(), this);
                return;
            }

            Complete();
            queue.ResumeConnection();
        }

        private void Complete()
        {
            try
            {
                Reply = _running.GetResult();
            }
            catch (Exception e)
            {
                // An exception that reached the loop would end the process.
                Reply = Queue!.Fail(e);
            }

            Queue!.Finish(this);
        }
    }
}
