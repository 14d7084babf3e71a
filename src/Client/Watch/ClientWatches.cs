namespace AkkaKv.Protocol;

/// <summary>Assigns a client's watches to links, and multiplexes those on lanes.</summary>
/// <remarks>
/// <code>
/// WatchKeys        -> node    starts a watch, under a request number that all its messages share
/// WatchBatch       &lt;- node    at most one for each WatchKeys or ContinueWatch; a failure instead ends the watch
/// ContinueWatch    -> node    sent when the consumer takes a batch, so the next one travels while it is processed
/// CancelWatch      -> node    ends the watch
/// </code>
/// <para>A consumer that stops reading therefore holds up only its own watch. Watches do not count as requests in flight. They end
/// with their lane, which closes if the node goes silent. Single-threaded, without I/O.</para>
/// </remarks>
internal sealed class ClientWatches(ClusterLinks links)
{
    /// <summary>How long an attempt waits for a link before it fails with the cause of the outage.</summary>
    private const int OutageMilliseconds = 500;

    /// <summary>A node sends progress at least once a minute, but an overloaded one may drop the rejection of a watch.</summary>
    private const int ReplyLimitMilliseconds = 120_000;

    /// <summary>Watch numbers start here, so they never collide with the numbers of requests.</summary>
    private const ulong FirstNumber = 1ul << 62;

    private readonly Dictionary<ulong, PendingWatch> _onLanes = [];
    private readonly Queue<PendingWatch> _waiting = new();

    /// <summary>The messages that did not fit into their lane's queue yet. There are at most two per watch.</summary>
    private readonly Dictionary<LaneLink, Queue<(ulong Number, MessageKind Kind, byte[] Body)>> _unsent = [];
    private ulong _lastNumber = FirstNumber;
    private long _nextCheckAt;
    private string? _dataCenter;

    public static bool IsWatchNumber(ulong number) => number is > FirstNumber and < DataCenterPoll.QueryNumber;

    public void Start(PendingWatch watch, long now)
    {
        watch.WaitingSince = now;
        _waiting.Enqueue(watch);
    }

    /// <summary>The consumer has taken a batch.</summary>
    public void Continue(PendingWatch watch, long now)
    {
        if (watch.HasEnded) return;
        (watch.IsReplyDue, watch.WaitingSince) = (true, now);
        Send(watch, MessageKind.ContinueWatch, []);
    }

    public void Cancel(PendingWatch watch)
    {
        watch.HasEnded = true;
        if (Remove(watch)) Send(watch, MessageKind.CancelWatch, []);
    }

    public void Received(NodeLink link, ulong number, ClientReply reply)
    {
        if (!_onLanes.TryGetValue(number, out var watch) || watch.Link != link || !watch.IsReplyDue) return;
        watch.IsReplyDue = false;
        // The node has already ended a watch that failed, unless the failure is that this client could not decode the batch.
        if (reply is not WatchBatch) Cancel(watch);
        watch.Deliver(reply);
    }

    public void LaneClosed(LaneLink lane)
    {
        _unsent.Remove(lane);
        foreach (var watch in _onLanes.Values.Where(watch => watch.Link == lane).ToList())
        {
            Remove(watch);
            Fail(watch, $"the connection to {lane.Address} was lost");
        }
    }

    /// <summary>Fails the watches whose reply is overdue, or whose data center the client has left.</summary>
    public void Tick(long now)
    {
        FollowDataCenter();
        if (now < _nextCheckAt) return;
        _nextCheckAt = now + (ReplyLimitMilliseconds / 10);
        foreach (var watch in _onLanes.Values.Where(one => one.IsReplyDue && now - one.WaitingSince > ReplyLimitMilliseconds).ToList())
        {
            Cancel(watch);
            Fail(watch, $"{watch.Link!.Address} did not respond in time");
        }
    }

    /// <summary>Starts the waiting watches, and moves unsent messages to their lanes.</summary>
    public void Pump(long now)
    {
        while (_waiting.TryPeek(out var watch) && (watch.HasEnded || TryAssign(watch, now))) _waiting.Dequeue();
        foreach (var (lane, queue) in _unsent)
        {
            while (queue.TryPeek(out var next) && lane.TryEnqueue(next.Number, next.Kind, next.Body, long.MaxValue, now)) queue.Dequeue();
        }
    }

    /// <summary>A failed watch resumes in the current data center.</summary>
    private void FollowDataCenter()
    {
        var current = links.DataCenters.Selection?.Current;
        if (current == _dataCenter) return;
        _dataCenter = current;
        foreach (var watch in _onLanes.Values.Where(watch => !links.DataCenters.Includes(watch.Link!)).ToList())
        {
            Cancel(watch);
            Fail(watch, $"the client has moved to data center {current}");
        }
    }

    private static void Fail(PendingWatch watch, string reason)
    {
        watch.HasEnded = true;
        watch.Deliver(NotReady.Unreachable(reason));
    }

    /// <summary>Returns false if the watch must keep waiting.</summary>
    private bool TryAssign(PendingWatch watch, long now)
    {
        switch (links.ChooseForWatch(watch.Token, watch.Link, now))
        {
            case LaneLink lane:
                (watch.Link, watch.Number, watch.IsReplyDue) = (lane, ++_lastNumber, true);
                _onLanes.Add(watch.Number, watch);
                lane.Watches++;
                Send(watch, MessageKind.WatchKeys, watch.Body);
                return true;
            case HttpLink endpoint:
                watch.Link = endpoint;
                watch.ClusterId = links.ClusterId;
                watch.HandOverToHttp();
                return true;
            case null when now - watch.WaitingSince >= OutageMilliseconds && links.OutageReason is { } reason:
                Fail(watch, reason);
                return true;
            default:
                return false;
        }
    }

    /// <summary>Returns false if the watch was not on a lane.</summary>
    private bool Remove(PendingWatch watch)
    {
        if (!_onLanes.Remove(watch.Number)) return false;
        ((LaneLink)watch.Link!).Watches--;
        return true;
    }

    private void Send(PendingWatch watch, MessageKind kind, byte[] body)
    {
        var lane = (LaneLink)watch.Link!;
        if (!_unsent.TryGetValue(lane, out var queue)) _unsent.Add(lane, queue = new());
        queue.Enqueue((watch.Number, kind, body));
    }
}
