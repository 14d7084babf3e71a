using System.Diagnostics;
using System.Threading.Tasks.Sources;
using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Passes the requests of Redis commands or transactions to the router in batches, on the router's event loop.</summary>
/// <remarks>
/// <para>A batch is sent as soon as an iteration adds nothing to it, so no request waits for one that has not arrived. Clients without
/// pipelining send one small packet each, and without that last poll, every few of them would cost a log sync and a packet to each
/// replica.</para>
/// <para>Redis clients do not retry a command that is rejected for overload, so requests wait here until admission control has room for
/// them. The queue is bounded by the commands that connections may have in flight.</para>
/// <para>Each batch is a pending call of the <see cref="RouterHandle"/>. If the actor system stops before it replies, writes report an
/// unknown outcome, and reads are sent to the next router.</para>
/// </remarks>
internal sealed class RouterLink(NodeParts node, long readBytesLimit) : IClusterClient
{
    private const int KeptCalls = 1024;

    /// <summary>A batch of this size is sent without another poll.</summary>
    private const int FullBatch = 64;

    /// <summary>How long a batch may keep growing.</summary>
    private static readonly TimeSpan GatherLimit = TimeSpan.FromMicroseconds(500);

    private readonly RouterHandle _router = node.Traffic.Router;
    private readonly Queue<Call> _waiting = new();
    private readonly Stack<Call> _free = new();
    private readonly List<Call> _admitted = [];
    private readonly Outgoing<RouterRequest> _outgoing = new();
    private int _inFlight;
    private int _readsInFlight;
    private bool _isFlushScheduled;

    /// <summary>The number of waiting requests at the previous poll; 0 before the first one.</summary>
    private int _gathered;
    private long _gatheringSince;

    public Ring? Ring => node.Context.Ring;

    public int ValueBytesLimit => node.Context.Settings.ValueBytesLimit;

    public TimeSpan RequestTimeout => node.Context.Settings.RequestTimeout;

    public TimeProvider Time => node.Context.Time;

    public EventLoop Loop => field ??= node.Traffic.Loops[0];

    public bool AllNodesSupport(NodeFeature feature) => node.Peers.Features.AllKnow(feature);

    public ClockOff? ClockFault => node.Context.Clocks.CanCheckExpiry ? null : node.Context.Clocks.Off(node.Context.Settings.Name);

    public async ValueTask DelayAsync(int milliseconds) => await LoopAwaiters.CallingLoop.DelayAsync(milliseconds);

    public ValueTask<ClientReply> SendAsync(IProtocolMessage request)
    {
        if (!Loop.IsHere) return Loop.CallAsync(SendAsync, request);
        var call = _free.TryPop(out var free) ? free : new Call(this);
        call.Request = request;
        call.Deadline = Environment.TickCount64 + (long)((request as IClientRequest)?.Timeout ?? RequestTimeout).TotalMilliseconds;
        _waiting.Enqueue(call);
        ScheduleFlush();
        return call.Reply;
    }

    private void ScheduleFlush()
    {
        if (_isFlushScheduled || _waiting.Count == 0) return;
        _isFlushScheduled = true;
        (_gathered, _gatheringSince) = (0, Stopwatch.GetTimestamp());
        Loop.Post(static link => ((RouterLink)link).Gather(), this);
    }

    private void Gather()
    {
        if (_waiting.Count == _gathered || _waiting.Count >= FullBatch || Stopwatch.GetElapsedTime(_gatheringSince) >= GatherLimit)
        {
            Flush();
            return;
        }

        _gathered = _waiting.Count;
        Loop.PostAfter(0, static link => ((RouterLink)link).Gather(), this);
    }

    private void Flush()
    {
        var (now, admission) = (Environment.TickCount64, node.Traffic.Admission);

        // The last quarter of the limit is left for the other listeners, and they cannot take the first eighth from this one.
        var room = Math.Max((admission.Limit * 3 / 4) - Math.Max(admission.Count, _inFlight), (admission.Limit / 8) + 1 - _inFlight);
        var readLimit = _router.Reads.ReadsWithin(readBytesLimit);
        while (_waiting.TryPeek(out var call))
        {
            if (call.Deadline <= now)
            {
                _waiting.Dequeue().Complete(new Overloaded(TimeSpan.FromSeconds(1)));
                continue;
            }

            if (_admitted.Count >= room || (!call.IsWrite && _readsInFlight >= readLimit)) break;
            _admitted.Add(_waiting.Dequeue());
            _inFlight++;
            if (!call.IsWrite) _readsInFlight++;
        }

        _isFlushScheduled = false;
        if (_admitted.Count == 0) return;
        Call?[] calls = [.. _admitted];
        _admitted.Clear();
        new Exchange(this, calls).Send(now);
    }

    private void Finish(Call call, ClientReply reply)
    {
        _inFlight--;
        if (!call.IsWrite) _readsInFlight--;
        call.Complete(reply);
    }

    /// <summary>Sends one request after waiting for the next router.</summary>
    private async Task SendLaterAsync(Call call)
    {
        var left = TimeSpan.FromMilliseconds(Math.Max(1, call.Deadline - Environment.TickCount64));
        var reply = await _router.AskAsync(call.Request!, left).ConfigureAwait(false);
        await Loop.Resume();
        Finish(call, reply);
        ScheduleFlush();
    }

    /// <summary>A request and the source of its reply. It is reused once the reply has been awaited.</summary>
    private sealed class Call(RouterLink link) : IValueTaskSource<ClientReply>
    {
        private ManualResetValueTaskSourceCore<ClientReply> _source;

        public IProtocolMessage? Request { get; set; }

        /// <summary>A value of <see cref="Environment.TickCount64"/>.</summary>
        public long Deadline { get; set; }

        public bool IsWrite => RouterHandle.IsWrite(Request!);

        public ValueTask<ClientReply> Reply => new(this, _source.Version);

        public void Complete(ClientReply reply) => _source.SetResult(reply);

        public ClientReply GetResult(short token)
        {
            var reply = _source.GetResult(token);
            _source.Reset();
            Request = null;
            if (link._free.Count < KeptCalls && link.Loop.IsHere) link._free.Push(this);
            return reply;
        }

        public ValueTaskSourceStatus GetStatus(short token) => _source.GetStatus(token);

        public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
            _source.OnCompleted(continuation, state, token, flags);
    }

    /// <summary>One batch of requests, and the actor reference that receives their replies. A request's number is its index.</summary>
    private sealed class Exchange(RouterLink link, Call?[] calls) : MinimalActorRef, IPendingCall
    {
        private RouterHandle.Registration _registration;
        private int _unanswered = calls.Length;

        /// <summary>The router's path, because an actor reference must have one.</summary>
        public override ActorPath Path => _registration.Router.Path;

        public override IActorRefProvider Provider => throw new NotSupportedException("The link is not part of an actor system.");

        public void Send(long now)
        {
            var deadline = now;
            foreach (var call in calls) deadline = Math.Max(deadline, call!.Deadline);
            if (!link._router.TryRegister(this, deadline, out _registration))
            {
                foreach (var call in calls) _ = link.SendLaterAsync(call!);
                return;
            }

            for (var index = 0; index < calls.Length; index++)
            {
                var left = TimeSpan.FromMilliseconds(calls[index]!.Deadline - now);
                link._outgoing.Add(_registration.Router, new RouterRequest((ulong)index, calls[index]!.Request!, left));
            }

            link._outgoing.Flush(this);
        }

        public void Finish() => link.Loop.Post(static exchange => ((Exchange)exchange).Abandon(), this);

        /// <summary>Defers the replies, so that commands do not continue inside the router's message handler.</summary>
        protected override void TellInternal(object message, IActorRef sender) => link.Loop.Post(Receive, message);

        private void Receive(object message)
        {
            if (message is WorkResponse only)
            {
                Answer(only);
            }
            else if (message is Batch<WorkResponse> batch)
            {
                foreach (var response in batch.Span) Answer(response);
                batch.Dispose();
            }

            link.ScheduleFlush();
        }

        private void Answer(WorkResponse response)
        {
            if (response.Message is not ClientReply reply || Take((int)response.Number) is not { } call) return;
            if (!call.IsWrite) link._router.Reads.RecordResponse(reply);
            link.Finish(call, reply);
        }

        private void Abandon()
        {
            for (var index = 0; index < calls.Length; index++)
            {
                if (Take(index) is not { } call) continue;
                if (_registration.FailureOf(call.Request!) is { } failure) link.Finish(call, failure);
                else _ = link.SendLaterAsync(call);
            }

            link.ScheduleFlush();
        }

        private Call? Take(int index)
        {
            if (calls[index] is not { } call) return null;
            calls[index] = null;
            if (--_unanswered == 0) _registration.Remove();
            return call;
        }
    }
}
