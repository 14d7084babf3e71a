using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A <c>PUBLISH</c> that is waiting for brokers. Its task completes with the total number of receivers.</summary>
internal sealed class Publication : TaskCompletionSource<long>
{
    /// <summary>Starts at one for the publisher itself, so that the task cannot complete before every queue has the message.</summary>
    private int _waiting = 1;
    private long _receivers;

    public void Expect() => _waiting++;

    public void Report(int receivers)
    {
        _receivers += receivers;
        if (--_waiting == 0) SetResult(_receivers);
    }
}

/// <summary>The messages on their way to one broker. A pure state machine; not thread-safe.</summary>
/// <remarks>
/// <para>One batch is in flight at a time, and the messages that arrive meanwhile form the next one. That keeps them in order, and lets
/// pipelined commands share a round trip.</para>
/// <para>Publishers normally wait for the broker, so the listener's limits on commands in flight bound this queue. Once the broker is
/// overdue they stop waiting, and the queue keeps at most <see cref="BacklogBytes"/> for it. A short pause therefore loses nothing.</para>
/// <para>Reporting to a publication can run its connection's next command, so each method changes the queue before it reports.</para>
/// </remarks>
internal sealed class PublishQueue
{
    public const int BacklogBytes = 8 * 1024 * 1024;

    /// <summary>A batch ends with the message that reaches this size.</summary>
    private const int BatchBytes = 256 * 1024;
    private const int OverheadBytes = 128;

    private readonly Queue<Entry> _queued = new();
    private Entry[] _inFlight = [];
    private long _queuedBytes;
    private bool _isOverdue;

    /// <param name="Message">The message.</param>
    /// <param name="Waiter">Null if the publisher does not wait for this broker.</param>
    private readonly record struct Entry(ChannelMessage Message, Publication? Waiter)
    {
        public int Bytes => Message.Channel.Length + Message.Payload.Length + OverheadBytes;
    }

    public bool HasQueued => _queued.Count > 0;

    /// <summary>The ticks since the batch in flight was taken.</summary>
    public int Ticks { get; set; }

    /// <summary>Queues a message. Returns false if it was dropped because the broker is overdue and the backlog is full.</summary>
    public bool TryAdd(ChannelMessage message, Publication publication)
    {
        var entry = new Entry(message, _isOverdue ? null : publication);
        entry.Waiter?.Expect();
        return TryEnqueue(entry);
    }

    public ImmutableArray<ChannelMessage> TakeBatch()
    {
        Invariant.Assert(_inFlight.Length == 0 && HasQueued);
        var batch = new List<Entry>();
        for (var until = _queuedBytes - BatchBytes; _queuedBytes > until && _queued.TryDequeue(out var entry); _queuedBytes -= entry.Bytes)
            batch.Add(entry);
        (_inFlight, Ticks) = ([.. batch], 0);
        return [.. batch.Select(entry => entry.Message)];
    }

    /// <summary>Ends the batch in flight. Returns the number of messages that the broker may have missed.</summary>
    public int Complete(ReplicaReply reply)
    {
        var batch = _inFlight;
        var counts = reply is ChannelCounts response && response.Counts.Length == batch.Length ? response.Counts : [];
        // After a timeout the broker is still unresponsive, so publishers need not wait for it again.
        (_inFlight, _isOverdue) = ([], _isOverdue && counts.IsEmpty);
        for (var i = 0; i < batch.Length; i++) batch[i].Waiter?.Report(counts.IsEmpty ? 0 : counts[i]);
        return batch.Length - counts.Length;
    }

    /// <summary>Releases all publishers until the broker responds again. Returns the number of messages that were dropped.</summary>
    public int MarkOverdue()
    {
        if (_isOverdue) return 0;
        Entry[] queued = [.. _queued];
        var waiters = _inFlight.Concat(queued).Select(entry => entry.Waiter).ToList();
        _queued.Clear();
        (_isOverdue, _queuedBytes, _inFlight) = (true, 0, [.. _inFlight.Select(entry => entry with { Waiter = null })]);
        var dropped = queued.Count(entry => !TryEnqueue(entry with { Waiter = null }));
        foreach (var waiter in waiters) waiter?.Report(0);
        return dropped;
    }

    private bool TryEnqueue(Entry entry)
    {
        if (entry.Waiter is null && _queuedBytes + entry.Bytes > BacklogBytes) return false;
        _queued.Enqueue(entry);
        _queuedBytes += entry.Bytes;
        return true;
    }
}
