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

    /// <summary>The store copies the state for each update, without serving other keys. This bounds the sum of its sizes.</summary>
    public const int WorkBytes = 4 * 1024 * 1024;

    /// <summary>Limits a write to 256 updates.</summary>
    private const int SmallestRecordBytes = 16 * 1024;

    private readonly Dictionary<Group, GroupQueue> _groups = [];
    private readonly Dictionary<ulong, RunningWrite> _running = [];

    /// <summary>The groups in which a write has ended while updates were waiting.</summary>
    private readonly Queue<GroupQueue> _freed = new();

    private int _waitingCount;

    public bool HasReady => _freed.Count > 0;

    /// <summary>Returns true if an update of an ordinary key waits. Otherwise the caller must start it.</summary>
    public bool TryHold(QueuedUpdate queued)
    {
        if (!queued.Update.Context.IsEmpty) return false;
        var group = Group.Of(queued.Update);
        if (!_groups.TryGetValue(group, out var queue)) _groups.Add(group, queue = new GroupQueue(group));
        if (queue.RunningCount < WritesPerKey && queue.Waiting is not { Count: > 0 })
        {
            Begin(queue, queued, followers: []);
            return false;
        }

        if (_waitingCount >= waitingLimit) return false;
        (queue.Waiting ??= new()).Enqueue(queued);
        _waitingCount++;
        return true;
    }

    /// <summary>Takes the next write to start. An expired update is alone, so that the coordinator rejects only that one.</summary>
    public bool TryTake(long now, out QueuedUpdate next)
    {
        while (_freed.TryPeek(out var queue))
        {
            if (queue is { RunningCount: < WritesPerKey, Waiting.Count: > 0 })
            {
                next = Combine(queue, now);
                return true;
            }

            _freed.Dequeue();
        }

        next = default;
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

        // Nothing was written, and the other updates may fit the value.
        var isSplit = write.Followers.Length > 0
            && reply is UnfitValue or ValueTooLarge or RequestTimeout { CauseCode: CauseCode.ExpiredWriteId };
        if (isSplit) RequeueAlone(write);
        else followers = write.Followers;

        if (write.Queue.Waiting is { Count: > 0 }) _freed.Enqueue(write.Queue);
        else if (write.Queue.RunningCount == 0) _groups.Remove(write.Queue.Group);
        return !isSplit;
    }

    private void RequeueAlone(RunningWrite write)
    {
        var queue = write.Queue;
        queue.Waiting = new Queue<QueuedUpdate>([write.Leader, .. write.Followers, .. queue.Waiting!]);
        queue.AloneCount += 1 + write.Followers.Length;
        _waitingCount += 1 + write.Followers.Length;
    }

    /// <summary>The write is as overdue (<see cref="OverdueWrites"/>) as any of its updates, and lasts as long as the last.</summary>
    private static QueuedUpdate Join(QueuedUpdate leader, List<QueuedUpdate> followers)
    {
        var all = followers.Prepend(leader).ToList();
        var update = leader.Update with
        {
            Followers = [.. followers.Select(follower => follower.Update)],
            ReceivedAt = all.Min(queued => queued.Update.ReceivedAt),
            DelayMilliseconds = all.Max(queued => queued.Update.DelayMilliseconds),
        };
        return new QueuedUpdate(leader.Ticket, update, all.Max(queued => queued.Deadline));
    }

    private QueuedUpdate Combine(GroupQueue queue, long now)
    {
        var waiting = queue.Waiting!;
        var leader = waiting.Dequeue();
        List<QueuedUpdate> followers = [];
        var recordBytes = Math.Max(SmallestRecordBytes, sizeOf(queue.Group.Row) ?? 0) + leader.Update.Bytes;
        var workLeft = queue.AloneCount > 0 ? 0 : WorkBytes - recordBytes;
        queue.AloneCount = Math.Max(0, queue.AloneCount - 1);
        while (now < leader.Deadline && waiting.TryPeek(out var next) && now < next.Deadline)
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
        _running.Add(leader.Ticket, new RunningWrite(queue, leader, followers));
    }

    /// <summary>What the updates of one write must have in common, because the coordinator looks only at the first.</summary>
    private readonly record struct Group(
        RowId Row, MergeableType Type, Consistency W, bool IsStrict, bool IsPinned, bool HasRemovals, bool HasTimeToLive,
        bool IsRetry, bool OmitsMetadata, bool WantsReplicas)
    {
        public static Group Of(MergeableUpdate update) => new(
            RowId.Of(update.Key), update.Type, update.W, update.IsStrict, update.IsPinned, !update.Removals.IsEmpty,
            update.TimeToLive is not null, update.WriteId!.Value.IsRetry, update.OmitsMetadata, update.WantsReplicas);
    }

    private readonly record struct RunningWrite(GroupQueue Queue, QueuedUpdate Leader, QueuedUpdate[] Followers);

    private sealed class GroupQueue(Group group)
    {
        public Group Group => group;

        public int RunningCount { get; set; }

        /// <summary>How many of the first waiting updates come from a rejected write, and must run alone.</summary>
        public int AloneCount { get; set; }

        /// <summary>Null until an update has waited.</summary>
        public Queue<QueuedUpdate>? Waiting { get; set; }
    }
}
