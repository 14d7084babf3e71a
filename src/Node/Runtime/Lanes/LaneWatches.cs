using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The watches of one client's lane, by request number. <see cref="ClientWatches"/> describes the protocol.</summary>
/// <remarks>
/// A watch reads its next batch only when the client asks for it. Batches then wait here until the lane's queue is short, so that a change
/// with many watchers neither overflows the queue nor delays the responses to requests. Waiting batches count as unread responses. Beyond
/// that limit, a watch ends with <see cref="Overloaded"/>, and the client resumes it. Only the lane's actor may call this class.
/// </remarks>
/// <param name="watches">Opens the watches.</param>
/// <param name="unread">The unread responses of all clients.</param>
/// <param name="unreadLimit">Their limit in bytes.</param>
/// <param name="lane">The lane's actor, which is sent <see cref="Ready"/>.</param>
/// <param name="meters">Counts the rejections.</param>
internal sealed class LaneWatches(WatchHandle watches, UnreadResponses unread, long unreadLimit, IActorRef lane, NodeMeters meters)
{
    /// <summary>Batches enter the lane's queue only while it is shorter than this.</summary>
    private const int QueueBytes = 256 * 1024;

    /// <summary>No watch starts while this many replies are waiting.</summary>
    private const int BacklogLimit = 4096;

    private static readonly Overloaded TooMuchUnread = Overloaded.Of(OverloadReason.UnreadResponses, 1_000);

    private readonly Dictionary<ulong, Entry> _entries = [];
    private readonly Queue<(Entry Entry, ClientReply Reply, long Bytes)> _waiting = new();

    /// <summary>Completed reads, added from the thread pool.</summary>
    private readonly ConcurrentQueue<(Entry Entry, ClientReply Reply)> _completed = new();
    private int _isReadySent;

    /// <summary>Reads have completed. One message covers all reads that complete before the actor handles it.</summary>
    public sealed class Ready : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    private sealed class Entry(ulong number, WatchKeys request, IWatchSubscription subscription)
    {
        public ulong Number => number;

        public WatchKeys Request => request;

        public IWatchSubscription Subscription => subscription;

        /// <summary>True from the client's request for a batch until the batch is sent.</summary>
        public bool IsReplyDue { get; set; }

        public bool HasEnded { get; set; }
    }

    /// <summary>Starts a watch, or returns why it is rejected.</summary>
    public RequestFailure? Start(ulong number, WatchKeys request)
    {
        if (_waiting.Count >= BacklogLimit) return meters.Refuse(TooMuchUnread);
        Cancel(number);
        _entries.Add(number, new Entry(number, request, watches.Open(request)));
        Continue(number);
        return null;
    }

    public void Continue(ulong number)
    {
        if (!_entries.TryGetValue(number, out var entry) || entry.IsReplyDue) return;
        entry.IsReplyDue = true;
        _ = ReadAsync(entry);
    }

    public void Cancel(ulong number)
    {
        if (!_entries.Remove(number, out var entry)) return;
        entry.HasEnded = true;
        entry.Subscription.Dispose();
    }

    /// <summary>Handles <see cref="Ready"/>.</summary>
    public void TakeCompleted()
    {
        Interlocked.Exchange(ref _isReadySent, 0);
        while (_completed.TryDequeue(out var read))
        {
            if (read.Entry.HasEnded) continue;
            var (reply, bytes) = (read.Reply, WatchReplySize.Of(read.Reply));
            if (_waiting.Count > 0 && unread.Bytes + bytes > unreadLimit) (reply, bytes) = (meters.Refuse(TooMuchUnread), 0);
            unread.Add(bytes);
            _waiting.Enqueue((read.Entry, reply, bytes));
        }
    }

    /// <summary>Moves waiting replies to the lane's queue, if the client may still read them. Returns true if any moved.</summary>
    public bool MoveTo(LaneOutbox outbox, LaneLogin login)
    {
        var count = _waiting.Count;
        while (outbox.QueuedBytes < QueueBytes && _waiting.TryPeek(out var next))
        {
            if (!next.Entry.HasEnded && !TrySend(next.Entry, login.CheckAgain(next.Entry.Request) ?? next.Reply, outbox)) break;
            unread.Add(-_waiting.Dequeue().Bytes);
        }

        return _waiting.Count < count;
    }

    public void CancelAll()
    {
        foreach (var number in _entries.Keys.ToList()) Cancel(number);
        while (_waiting.TryDequeue(out var waiting)) unread.Add(-waiting.Bytes);
    }

    private bool TrySend(Entry entry, ClientReply reply, LaneOutbox outbox)
    {
        var body = MessageBody.Of(reply);
        if (!outbox.TryEnqueue(entry.Number, body, long.MaxValue))
        {
            // A reply that does not fit into an empty queue never will.
            return outbox.QueuedBytes == 0 && reply is WatchBatch
                && TrySend(entry, new AnswerTooLarge(body.MaximumBytes, LaneInbox.MaximumMergedBytes), outbox);
        }

        entry.IsReplyDue = false;
        if (reply is RequestFailure) Cancel(entry.Number);
        return true;
    }

    private async Task ReadAsync(Entry entry)
    {
        try
        {
            _completed.Enqueue((entry, await entry.Subscription.ReadAsync(CancellationToken.None).ConfigureAwait(false)));
            if (Interlocked.Exchange(ref _isReadySent, 1) == 0) lane.Tell(new Ready(), ActorRefs.NoSender);
        }
        catch (OperationCanceledException)
        {
            // The subscription was disposed.
        }
    }
}
