using System.Diagnostics;
using System.Threading.Tasks.Sources;
using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One event loop's part of the <see cref="RouterGateway"/>, which passes its requests to the routers in batches.</summary>
/// <remarks>
/// <para>A batch is sent as soon as an iteration adds nothing to it, so no request waits for one that has not arrived. Clients without
/// pipelining send one small packet each, and without that last poll, every few of them would cost a log sync and a packet to each
/// replica.</para>
/// <para>Redis clients do not retry a command that is rejected for overload, so requests wait here until admission control has room for
/// them. The queue is bounded by the commands that connections may have in flight.</para>
/// <para>Each batch is a pending call of the <see cref="RouterHandle"/>. If the actor system stops before it replies, writes report an
/// unknown outcome, and reads are sent to the next router.</para>
/// </remarks>
internal sealed class RouterLink
{
    private const int KeptCalls = 1024;

    /// <summary>A batch of this size is sent without another poll.</summary>
    private const int FullBatch = 64;

    /// <summary>How long a batch may keep growing.</summary>
    private static readonly TimeSpan GatherLimit = TimeSpan.FromMicroseconds(500);

    private readonly Admission _admission;
    private readonly RouterHandle _router;
    private readonly Window[] _windows;
    private readonly Stack<Call> _free = new();
    private readonly List<Call> _admitted = [];
    private readonly Outgoing<RouterRequest> _outgoing = new();

    /// <summary>The number of requests that wait in all windows.</summary>
    private int _waitingCount;
    private bool _isFlushScheduled;

    /// <summary>The number of waiting requests at the previous poll; 0 before the first one.</summary>
    private int _gathered;
    private long _gatheringSince;

    /// <param name="traffic">The node's limits and routers.</param>
    /// <param name="loop">The only loop that may call this link.</param>
    /// <param name="windows">The limits of each <see cref="RequestWindow"/>.</param>
    public RouterLink(Traffic traffic, EventLoop loop, IEnumerable<WindowLimits> windows)
    {
        _admission = traffic.Admission;
        _router = traffic.Router;
        _windows = [.. windows.Select(limits => new Window(limits, new WaitQueue<Call>(HasRoomFor, Start, Expire)))];
        Loop = loop;
    }

    public EventLoop Loop { get; }

    public ValueTask<ClientReply> SendAsync(RequestWindow window, IProtocolMessage request, TimeSpan timeout)
    {
        var call = _free.TryPop(out var free) ? free : new Call(this);
        call.Request = request;
        call.Window = _windows[(int)window];
        call.Deadline = Environment.TickCount64 + (long)timeout.TotalMilliseconds;
        call.Window.Waiting.Add(call, call.Deadline);
        _waitingCount++;
        ScheduleFlush();
        return call.Reply;
    }

    private void ScheduleFlush()
    {
        if (_isFlushScheduled || _waitingCount == 0) return;
        _isFlushScheduled = true;
        (_gathered, _gatheringSince) = (0, Stopwatch.GetTimestamp());
        Loop.Post(static link => ((RouterLink)link).Gather(), this);
    }

    private void Gather()
    {
        if (_waitingCount == _gathered || _waitingCount >= FullBatch || Stopwatch.GetElapsedTime(_gatheringSince) >= GatherLimit)
        {
            Flush();
            return;
        }

        _gathered = _waitingCount;
        Loop.PostAfter(0, static link => ((RouterLink)link).Gather(), this);
    }

    private void Flush()
    {
        // An expired request continues its caller, which may send one into a window that has had its turn.
        _isFlushScheduled = false;
        var now = Environment.TickCount64;
        foreach (var window in _windows)
        {
            if (window.Waiting.Count == 0) continue;
            window.ReadLimit = window.Limits.ReadLimit(_router.Reads);
            window.Waiting.Advance(now, window.Limits.RoomFor(window.InFlight, _admission));
        }

        if (_admitted.Count == 0) return;
        Call?[] calls = [.. _admitted];
        _admitted.Clear();
        new Exchange(this, calls).Send(now);
    }

    private static bool HasRoomFor(Call call) => call.IsWrite || call.Window.ReadsInFlight < call.Window.ReadLimit;

    private void Start(Call call, long now)
    {
        _waitingCount--;
        _admitted.Add(call);
        call.Window.InFlight++;
        if (!call.IsWrite) call.Window.ReadsInFlight++;
    }

    private void Expire(Call call, long now)
    {
        _waitingCount--;
        call.Complete(_router.Refuse(OverloadReason.Expired));
    }

    private static void Finish(Call call, ClientReply reply)
    {
        call.Window.InFlight--;
        if (!call.IsWrite) call.Window.ReadsInFlight--;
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

    /// <summary>This loop's requests of one <see cref="RequestWindow"/>.</summary>
    private sealed class Window(WindowLimits limits, WaitQueue<Call> waiting)
    {
        public WindowLimits Limits => limits;

        public WaitQueue<Call> Waiting => waiting;

        public int ReadLimit { get; set; }

        public int InFlight { get; set; }

        public int ReadsInFlight { get; set; }
    }

    /// <summary>A request and the source of its reply. It is reused once the reply has been awaited.</summary>
    private sealed class Call(RouterLink link) : IValueTaskSource<ClientReply>
    {
        private ManualResetValueTaskSourceCore<ClientReply> _source;

        public IProtocolMessage? Request { get; set; }

        public Window Window { get; set; } = null!;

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
        public override ActorPath Path => _registration.Routers.First.Path;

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
                var request = calls[index]!.Request!;
                link._outgoing.Add(_registration.Routers.Of(request), new RouterRequest((ulong)index, request, left));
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
            RouterLink.Finish(call, reply);
        }

        private void Abandon()
        {
            for (var index = 0; index < calls.Length; index++)
            {
                if (Take(index) is not { } call) continue;
                if (_registration.FailureOf(call.Request!) is { } failure) RouterLink.Finish(call, failure);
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
