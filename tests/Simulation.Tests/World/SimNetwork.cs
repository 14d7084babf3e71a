using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// The network between nodes. Frames arrive in order; other messages may be delayed, reordered, duplicated or lost. Each direction of a
/// link can be cut separately.
/// </summary>
internal sealed class SimNetwork
{
    private readonly Simulation _simulation;
    private readonly HashSet<(SimNode From, SimNode To)> _cut = [];

    /// <summary>When the last frame of each lane arrives.</summary>
    private readonly Dictionary<(SimNode From, SimNode To), long> _arrivals = [];

    /// <summary>The frames that wait for a cut link to heal (<see cref="Faults.CutLinksHoldFrames"/>).</summary>
    private readonly Dictionary<(SimNode From, SimNode To), List<IProtocolMessage>> _held = [];

    public SimNetwork(Simulation simulation) => _simulation = simulation;

    /// <summary>Set by a scenario to drop selected messages.</summary>
    public Func<SimNode, SimNode, object, bool> Drops { get; set; } = (_, _, _) => false;

    /// <summary>Set by a scenario to delay the frames between data centers.</summary>
    public long WanMicroseconds { get; set; }

    /// <summary>The encoded size of the messages between data centers. They are counted once a scenario sets it.</summary>
    public long? WanBytes { get; set; }

    private Faults Faults => _simulation.Faults;

    private Chance Chance => _simulation.Chance;

    public bool IsCut(SimNode from, SimNode to) => _cut.Contains((from, to));

    public void Cut(SimNode from, SimNode to) => _cut.Add((from, to));

    public void Heal(SimNode from, SimNode to)
    {
        _cut.Remove((from, to));
        if (!_held.ContainsKey((from, to))) return;
        _simulation.Events.After(0, () => to.WhenRunning(() =>
        {
            if (_held.Remove((from, to), out var held)) held.ForEach(message => Arrive(from, to, message));
        }));
    }

    /// <summary>Delays the next frames of a lane until some time from now, as a retransmission does.</summary>
    public void Stall(SimNode from, SimNode to, long microseconds) =>
        _arrivals[(from, to)] = Math.Max(_arrivals.GetValueOrDefault((from, to)), _simulation.Events.Now + microseconds);

    /// <summary>True if a message is lost before it is added to a frame.</summary>
    public bool Loses(SimNode from, SimNode to, object message)
    {
        var isPassable = !IsCut(from, to) || Faults.CutLinksHoldFrames;
        if (isPassable && !Chance.Of(Faults.LossChance) && !Drops(from, to, message)) return false;
        if (_simulation.Trace.IsOn) _simulation.Trace.Add($"{from} -> {to} lost: {Trace.Short(message)}");
        return true;
    }

    /// <summary>Delivers a serialized frame or acknowledgment in order, unless the link is cut.</summary>
    public void Carry(SimNode from, SimNode to, IProtocolMessage message)
    {
        var (kind, bytes) = (ProtocolCodec.KindOf(message), ProtocolCodec.Encode(message));
        CountWanBytes(from, to, message);
        var now = _simulation.Events.Now;
        var wanDelay = from.DataCenter == to.DataCenter ? 0 : WanMicroseconds;
        var arrival = Math.Max(now + Delay() + wanDelay, _arrivals.GetValueOrDefault((from, to)) + 1);
        _arrivals[(from, to)] = arrival;
        _simulation.Events.After(arrival - now, () => to.WhenRunning(() => Arrive(from, to, ProtocolCodec.Decode(kind, bytes))));
    }

    /// <summary>Sends a message. <paramref name="deliver"/> runs in the receiver's incarnation at the time of arrival.</summary>
    /// <param name="from">The sender.</param>
    /// <param name="to">The receiver.</param>
    /// <param name="message">The message.</param>
    /// <param name="deliver">Handles the message at the receiver.</param>
    public void Send(SimNode from, SimNode to, object message, Action deliver)
    {
        var (stamp, physical) = (from.Clock.Next(), from.Clocks.PhysicalMilliseconds);
        CountWanBytes(from, to, message);
        var copies = Chance.Of(Faults.DuplicateChance) ? 2 : 1;
        for (var copy = 0; copy < copies; copy++)
        {
            if (Loses(from, to, message)) continue;
            _simulation.Events.After(Delay(), () => to.WhenRunning(() =>
            {
                if (!to.IsUp || IsCut(from, to)) return;
                if (_simulation.Trace.IsOn) _simulation.Trace.Add($"{from} -> {to} {Trace.Short(message)}");
                to.Hear(from, physical);
                to.Clock.Observe(stamp);
                deliver();
            }));
        }
    }

    /// <summary>Sends a request that is served at most once. The task never completes if the caller's process ends.</summary>
    public Task<ReplicaReply> CallAsync(SimNode from, SimNode to, object request, Func<Task<ReplicaReply>> serve)
    {
        var (response, incarnation, isServed) = (new TaskCompletionSource<ReplicaReply>(), from.Incarnation, false);
        from.Later(60_000, () => response.TrySetResult(new ReplicaRefusal(RefusalReason.Expired, "the request timed out")));
        Send(from, to, request, async () =>
        {
            if (isServed) return;
            isServed = true;
            var reply = await serve();
            Send(to, from, reply, () => _ = from.Incarnation == incarnation && response.TrySetResult(reply));
        });
        return response.Task;
    }

    private void CountWanBytes(SimNode from, SimNode to, object message)
    {
        if (WanBytes is not null && from.DataCenter != to.DataCenter && message is IProtocolMessage encodable)
            WanBytes += ProtocolCodec.Encode(encodable).Length;
    }

    private void Arrive(SimNode from, SimNode to, IProtocolMessage message)
    {
        if (_held.TryGetValue((from, to), out var held)) held.Add(message);
        else if (IsCut(from, to) && Faults.CutLinksHoldFrames) _held.Add((from, to), [message]);
        else if (to.IsUp && !IsCut(from, to)) to.LaneTo(from).Received(message);
    }

    /// <summary>Discards the frames that wait for a process that has ended.</summary>
    public void Disconnect(SimNode to)
    {
        foreach (var from in _simulation.Nodes) _held.Remove((from, to));
    }

    private long Delay() =>
        Faults.LatencyMicroseconds
        + (Chance.Of(Faults.SlowChance) ? Chance.Between(1_000, Faults.SlowMicroseconds) : Chance.Between(200, 2_000));
}
