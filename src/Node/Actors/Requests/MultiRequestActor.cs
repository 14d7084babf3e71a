using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/kv/multi</c>: splits a multi-key request into one request per key, sends them to the router, and responds when every key has a
/// result. Reads of strong keys are first tried together, as one <see cref="ReadKeys"/>.
/// </summary>
/// <remarks>
/// <code>
/// MultiGet, MultiPut   from any actor                 -> MultiReply to its sender
/// RouterRequest        containing either              -> WorkResponse(MultiReply) to its sender
/// WorkResponse         from the router, for one key   -> the reply; a key that was rejected as overloaded waits
/// WorkResponse         for several strong keys        -> the replies; an unsettled key is sent on its own
/// Retry                resends waiting keys, even if no response has freed capacity
/// </code>
/// <para>An overloaded node rejects the whole request immediately. Once a request is accepted, no key fails from overload before its
/// deadline: a key that the router rejects as overloaded had no effect, so it is resent as other keys complete. The router enforces the
/// deadlines of the keys that it has accepted. Keys beyond <see cref="FairAdmission.MultiKeyLimit"/> wait in the same way.</para>
/// <para>Bounds: no request is accepted while <see cref="WaitingLimit"/> keys are waiting, or while the node is at its admission limit
/// (<see cref="Admission"/>).</para>
/// </remarks>
internal sealed class MultiRequestActor : ReceiveActor
{
    /// <summary>A request of up to this many keys does not wait behind larger ones.</summary>
    private const int SmallRequestKeys = 16;

    /// <summary>How many waiting keys <see cref="Retry"/> sends.</summary>
    private const int RetryBatchSize = 64;

    private readonly IActorRef _router;
    private readonly NodeContext _node;
    private readonly Traffic _traffic;
    private readonly Dictionary<ulong, Key> _keys = [];
    private readonly Dictionary<ulong, Key[]> _vectors = [];
    private readonly WaitQueue<Key> _waiting;
    private readonly Outgoing<RouterRequest> _toRouter = new();
    private readonly Sweeper<Retry> _sweeper = new(TimeSpan.FromMilliseconds(20));
    private ulong _last;

    public MultiRequestActor(IActorRef router, NodeContext node, Traffic traffic)
    {
        (_router, _node, _traffic) = (router, node, traffic);
        _waiting = new WaitQueue<Key>(_ => HasRoom, Send, Expire);
        Receive<MultiRequest>(request => Accept(request, new PendingRequest(Sender, null, new MultiResponses(request)), request.Timeout));
        Receive<RouterRequest>(routed =>
        {
            var request = (MultiRequest)routed.Request;
            Accept(request, new PendingRequest(Sender, routed.Number, new MultiResponses(request)), routed.Remaining);
        });
        Receive<WorkResponse>(response =>
        {
            OnResponse(response);
            _toRouter.Flush(Self);
        });
        Receive<Batch<WorkResponse>>(batch =>
        {
            foreach (var response in batch.Span) OnResponse(response);
            batch.Dispose();
            _toRouter.Flush(Self);
        });
        Receive<Retry>(_ => OnRetry());
    }

    /// <summary>A multi-key request.</summary>
    /// <param name="Client">The actor that gets the reply.</param>
    /// <param name="ListenerNumber">The number of its <see cref="RouterRequest"/>; null if the actor sent the bare request.</param>
    /// <param name="Results">The results so far.</param>
    private sealed record PendingRequest(IActorRef Client, ulong? ListenerNumber, MultiResponses Results);

    /// <summary>One key of a request, with its index in the request.</summary>
    private sealed record Key(PendingRequest Parent, int Index, ClientRequest Request, long Deadline)
    {
        /// <summary>The timestamp of its latest attempt.</summary>
        public long SentAt { get; set; }
    }

    private sealed class Retry : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    private long Now => Monotonic.Milliseconds(_node.Time);

    /// <summary>Under fair admission, waiting is the normal case, and each busy user has a request here.</summary>
    private int WaitingLimit => (_traffic.Monitor.Fairness.Window is null ? 2 : 32) * MultiRequest.MaximumEntries;

    private bool HasRoom => _keys.Count < _traffic.Monitor.Fairness.MultiKeyLimit;

    public static Props Props(IActorRef router, NodeContext node, Traffic traffic) =>
        Akka.Actor.Props.Create(() => new MultiRequestActor(router, node, traffic));

    private void Accept(MultiRequest request, PendingRequest pending, TimeSpan? remaining)
    {
        if (request.Fault() is { } error)
        {
            Reply(pending, error);
            return;
        }

        if (pending.Results.Missing == 0)
        {
            Reply(pending, pending.Results.Reply());
            return;
        }

        if (_traffic.Admission.IsFull || _waiting.Count >= WaitingLimit)
        {
            Reply(pending, _node.Meters.Refuse(Overloaded.Of(OverloadReason.Requests)));
            return;
        }

        var now = Now;
        var ring = _node.Ring!;
        var usesVectors = request is MultiGet { Gets.Length: > 1 } && ReadKeys.IsSupported(ring);
        var together = new List<Key>();
        for (var index = 0; index < request.Requests.Count; index++)
        {
            var one = request.Requests[index];
            var time = Shorter(one.Timeout, remaining) ?? _node.Settings.RequestTimeout;
            var key = new Key(pending, index, one, now + (long)time.TotalMilliseconds);
            if (usesVectors && VectorGets.CanServe(one, ring, _node.Self)) together.Add(key);
            else if (HasRoom || request.Requests.Count <= SmallRequestKeys) Send(key, now);
            else Hold(key);
        }

        foreach (var keys in together.Chunk(ReadKeys.MaximumKeys)) SendTogether(keys, now);
        _toRouter.Flush(Self);
    }

    /// <summary>The vector gets half of the time, which leaves the rest for keys that must be read on their own.</summary>
    private void SendTogether(Key[] keys, long now)
    {
        var read = new ReadKeys(Array.ConvertAll(keys, key => key.Request.Key)) { Trace = keys[0].Request.Trace };
        keys[0].SentAt = _node.Time.GetTimestamp();
        _vectors.Add(++_last, keys);
        _toRouter.Add(_router, new RouterRequest(_last, read, TimeSpan.FromMilliseconds((keys.Min(key => key.Deadline) - now) / 2)));
    }

    /// <param name="keys">The keys of the vector.</param>
    /// <param name="read">Null if the vector has failed.</param>
    private void OnVectorResponse(Key[] keys, KeysRead? read)
    {
        Measure(keys[0], keys.Length);
        var now = Now;
        for (var index = 0; index < keys.Length; index++)
        {
            var key = keys[index];
            var reply = read is null ? null : VectorGets.ReplyTo((Get)key.Request, read.Registers[index], read.Now, _node.Ring!);
            if (reply is null) Send(key, now);
            else Answered(key, reply);
        }
    }

    private void Send(Key key, long now)
    {
        key.SentAt = _node.Time.GetTimestamp();
        _keys.Add(++_last, key);
        _toRouter.Add(_router, new RouterRequest(_last, key.Request, TimeSpan.FromMilliseconds(key.Deadline - now)));
    }

    private void Hold(Key key)
    {
        _waiting.Add(key, key.Deadline);
        _sweeper.Begin(Context);
    }

    private void OnResponse(WorkResponse response)
    {
        if (_vectors.Remove(response.Number, out var keys)) OnVectorResponse(keys, response.Message as KeysRead);
        if (!_keys.Remove(response.Number, out var key)) return;
        if (response.Message is Overloaded && Now < key.Deadline)
        {
            Hold(key);
            return;
        }

        Measure(key, count: 1);
        Answered(key, (ClientReply)response.Message);
        _waiting.Advance(Now, limit: 1);
    }

    private void Measure(Key first, int count) =>
        _traffic.Monitor.Fairness.Measure(count, _node.Time.GetTimestamp() - first.SentAt, hasDelayed: _waiting.Count > 0);

    private void OnRetry()
    {
        _sweeper.End();
        _waiting.Advance(Now, RetryBatchSize);
        _toRouter.Flush(Self);
        if (_waiting.Count > 0) _sweeper.Begin(Context);
    }

    private void Expire(Key key, long now) => Answered(key, _node.Meters.Refuse(Overloaded.Of(OverloadReason.Expired)));

    private static void Answered(Key key, ClientReply reply)
    {
        var results = key.Parent.Results;
        results.Add(key.Index, reply);
        if (results.Missing == 0) Reply(key.Parent, results.Reply());
    }

    private static void Reply(PendingRequest request, ClientReply reply) =>
        request.Client.Tell(request.ListenerNumber is { } number ? new WorkResponse(number, reply) : (object)reply);

    /// <summary>The shorter of two timeouts; null if neither is set.</summary>
    private static TimeSpan? Shorter(TimeSpan? own, TimeSpan? all) => own is null || all < own ? all ?? own : own;
}
