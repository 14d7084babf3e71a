using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A client's update, or several that run as one write.</summary>
/// <param name="Ticket">Identifies the request at its coordinator.</param>
/// <param name="Update">The request.</param>
/// <param name="Deadline">Monotonic milliseconds.</param>
internal readonly record struct QueuedUpdate(ulong Ticket, MergeableUpdate Update, long Deadline);

/// <summary>Combines the updates of a busy counter, set or map into fewer writes. Pure and not thread-safe.</summary>
/// <remarks>
/// Every write sends the key's whole record to its replicas. While <see cref="WritesPerKey"/> writes of a key are running, further updates
/// therefore wait, and then run as the <see cref="MergeableUpdate.Followers"/> of the oldest. Each keeps its write ID and gets its own dot.
/// </remarks>
/// <param name="sizeOf">Estimates the size of a row; null if it is unknown.</param>
/// <param name="waitingLimit">The maximum number of waiting updates. Further ones run alone.</param>
internal sealed class UpdateCombiner(Func<RowId, int?> sizeOf, int waitingLimit)
{
    /// <summary>The second write is prepared while the first is synced.</summary>
    public const int WritesPerKey = 2;

    /// <summary>The store rebuilds the record for each update without serving other keys. This bounds the sum of those records.</summary>
    public const int WorkBytes = 256 * 1024;

    private const int SmallestRecordBytes = 1024;

    /// <summary>A follower shares the deadline of its write, which may be at most this much earlier than its own.</summary>
    private const long DeadlineSlackMilliseconds = 250;

    private readonly Dictionary<Group, GroupQueue> _groups = [];
    private readonly Dictionary<ulong, RunningWrite> _running = [];

    /// <summary>The groups in which a write has ended while updates were waiting.</summary>
    private readonly Queue<GroupQueue> _freed = new();

    /// <summary>The updates of rejected writes.</summary>
    private readonly Queue<QueuedUpdate> _separated = new();
    private int _waitingCount;

    public bool HasReady => _freed.Count > 0 || _separated.Count > 0;

    /// <summary>Returns true if an update of an ordinary key waits. Otherwise the caller must start it.</summary>
    public bool TryHold(QueuedUpdate queued)
    {
        // A retry needs its own read, and a context its own check.
        if (queued.Update is not { WriteId.IsRetry: false, Context.IsEmpty: true }) return false;
        var group = Group.Of(queued.Update);
        if (!_groups.TryGetValue(group, out var queue)) _groups.Add(group, queue = new GroupQueue(group));
        if (queue.RunningCount < WritesPerKey && queue.Waiting is not { Count: > 0 })
        {
            Begin(queue, queued, followers: []);
            return false;
        }

        // Only the end of a write ends the wait, so that must come before the update's deadline.
        if (_waitingCount >= waitingLimit || queued.Deadline + DeadlineSlackMilliseconds < queue.LatestDeadline) return false;
        (queue.Waiting ??= new()).Enqueue(queued);
        queue.LatestDeadline = Math.Max(queue.LatestDeadline, queued.Deadline);
        _waitingCount++;
        return true;
    }

    /// <summary>Takes the next write to start.</summary>
    public bool TryTake(out QueuedUpdate next)
    {
        if (_separated.TryDequeue(out next)) return true;
        while (_freed.TryPeek(out var queue))
        {
            if (queue is { RunningCount: < WritesPerKey, Waiting.Count: > 0 })
            {
                next = Combine(queue);
                return true;
            }

            _freed.Dequeue();
        }

        return false;
    }

    /// <summary>Handles the response to any request.</summary>
    /// <param name="ticket">The request.</param>
    /// <param name="reply">Its response.</param>
    /// <param name="followers">The requests that get the same response.</param>
    /// <returns>False if the response must not be sent, because the request and its followers will run again separately.</returns>
    public bool OnResponse(ulong ticket, ClientReply reply, out QueuedUpdate[] followers)
    {
        followers = [];
        if (_running.Count == 0 || !_running.Remove(ticket, out var write)) return true;
        write.Queue.RunningCount--;
        if (write.Queue.Waiting is { Count: > 0 }) _freed.Enqueue(write.Queue);
        else if (write.Queue.RunningCount == 0) _groups.Remove(write.Queue.Group);

        // Nothing was written, and the other updates may fit the value.
        if (write.Followers.Length > 0 && reply is UnfitValue or ValueTooLarge)
        {
            _separated.Enqueue(write.Leader);
            foreach (var follower in write.Followers) _separated.Enqueue(follower);
            return false;
        }

        followers = write.Followers;
        return true;
    }

    /// <summary>The write is as urgent and as overdue (<see cref="OverdueWrites"/>) as any of its updates.</summary>
    private static QueuedUpdate Join(QueuedUpdate leader, List<QueuedUpdate> followers)
    {
        var all = followers.Prepend(leader).ToList();
        var update = leader.Update with
        {
            Followers = [.. followers.Select(follower => follower.Update)],
            ReceivedAt = all.Min(queued => queued.Update.ReceivedAt),
            DelayMilliseconds = all.Max(queued => queued.Update.DelayMilliseconds),
        };
        return new QueuedUpdate(leader.Ticket, update, all.Min(queued => queued.Deadline));
    }

    private QueuedUpdate Combine(GroupQueue queue)
    {
        var waiting = queue.Waiting!;
        var leader = waiting.Dequeue();
        List<QueuedUpdate> followers = [];
        var recordBytes = Math.Max(SmallestRecordBytes, sizeOf(queue.Group.Row) ?? 0) + leader.Update.Bytes;
        var workLeft = WorkBytes - recordBytes;
        while (waiting.TryPeek(out var next) && Math.Abs(next.Deadline - leader.Deadline) <= DeadlineSlackMilliseconds)
        {
            recordBytes += next.Update.Bytes;
            workLeft -= recordBytes;
            if (workLeft < 0) break;
            followers.Add(waiting.Dequeue());
        }

        _waitingCount -= 1 + followers.Count;
        Begin(queue, leader, [.. followers]);
        return followers.Count == 0 ? leader : Join(leader, followers);
    }

    private void Begin(GroupQueue queue, QueuedUpdate leader, QueuedUpdate[] followers)
    {
        queue.RunningCount++;
        queue.LatestDeadline = Math.Max(queue.LatestDeadline, leader.Deadline);
        _running.Add(leader.Ticket, new RunningWrite(queue, leader, followers));
    }

    /// <summary>What the updates of one write must have in common, because the coordinator looks only at the first.</summary>
    private readonly record struct Group(
        RowId Row, MergeableType Type, Consistency W, bool IsStrict, bool IsPinned, bool HasRemovals, bool HasTimeToLive,
        bool OmitsMetadata, bool WantsReplicas)
    {
        public static Group Of(MergeableUpdate update) => new(
            RowId.Of(update.Key), update.Type, update.W, update.IsStrict, update.IsPinned, !update.Removals.IsEmpty,
            update.TimeToLive is not null, update.OmitsMetadata, update.WantsReplicas);
    }

    private readonly record struct RunningWrite(GroupQueue Queue, QueuedUpdate Leader, QueuedUpdate[] Followers);

    private sealed class GroupQueue(Group group)
    {
        public Group Group => group;

        public int RunningCount { get; set; }

        /// <summary>Null until an update has waited.</summary>
        public Queue<QueuedUpdate>? Waiting { get; set; }

        /// <summary>The latest deadline of the updates that have run or waited here.</summary>
        public long LatestDeadline { get; set; }
    }
}
