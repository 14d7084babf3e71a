using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The timers and the requests in flight of a <see cref="WatchHub"/>. Every request ends with exactly one call of its callback, which is
/// never made before the request's method returns.
/// </summary>
internal sealed class WatchScheduler(WatchEnvironment environment, IWatchPort port)
{
    private readonly PriorityQueue<Action, (long At, long Order)> _timers = new();
    private readonly Dictionary<ulong, Call> _calls = [];
    private ulong _lastNumber;
    private long _lastTimer;

    /// <param name="Member">The member that was asked; the default for the local coordinator or router.</param>
    /// <param name="Deadline">In monotonic milliseconds.</param>
    /// <param name="Then">Receives the response.</param>
    private readonly record struct Call(ReplicaId Member, long Deadline, Action<IProtocolMessage> Then);

    public bool HasCalls => _calls.Count > 0;

    /// <summary>When the next timer is due, in monotonic milliseconds; <see cref="long.MaxValue"/> for never.</summary>
    public long DueAt => _timers.TryPeek(out _, out var due) ? due.At : long.MaxValue;

    /// <summary>Starts a timer. It cannot be canceled, so it must be short, and its action must tolerate being obsolete.</summary>
    public void After(long milliseconds, Action action) => _timers.Enqueue(action, (environment.Now + milliseconds, ++_lastTimer));

    public void Send(ReplicaId member, ChangeRequest request, Action<IProtocolMessage> then)
    {
        var deadline = environment.Now + environment.TimeoutMilliseconds + (request is ChangePoll ? ChangePoll.HoldMilliseconds : 0);
        port.Send(member, Begin(member, deadline, then), request, deadline);
    }

    public void Coordinate(IProtocolMessage request, Action<IProtocolMessage> then)
    {
        var deadline = environment.Now + environment.TimeoutMilliseconds;
        port.Coordinate(Begin(default, deadline, then), request, deadline);
    }

    public void Route(Get request, Action<IProtocolMessage> then) => port.Route(
        Begin(default, environment.Now + environment.TimeoutMilliseconds, then),
        request with { Timeout = TimeSpan.FromMilliseconds(environment.TimeoutMilliseconds) });

    public void OnResponse(ulong number, IProtocolMessage response)
    {
        if (_calls.Remove(number, out var call)) call.Then(response);
    }

    public void OnPeerLost(ReplicaId peer) => Fail(call => call.Member == peer);

    /// <summary>Fails the requests whose responses are overdue by more than a second.</summary>
    public void FailOverdue()
    {
        var limit = environment.Now - 1_000;
        Fail(call => call.Deadline < limit);
    }

    public void RunDueTimers()
    {
        var now = environment.Now;
        while (DueAt <= now) _timers.Dequeue()();
    }

    private ulong Begin(ReplicaId member, long deadline, Action<IProtocolMessage> then)
    {
        _calls.Add(++_lastNumber, new Call(member, deadline, then));
        return _lastNumber;
    }

    private void Fail(Func<Call, bool> matches)
    {
        foreach (var (number, _) in _calls.Where(call => matches(call.Value)).ToList()) OnResponse(number, new RequestTimeout(0, 0));
    }
}
