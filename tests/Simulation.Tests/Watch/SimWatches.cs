using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Simulation.Tests;

/// <summary>The limits and the planted bug of a simulation with watches.</summary>
internal sealed record WatchShape(WatchSettings Settings, int PageKeys = 255, WatchBug Bug = WatchBug.None)
{
    public static WatchShape Default { get; } = new(new WatchSettings
    {
        MaxWatches = 20_000,
        BufferBytes = 32 << 20,
        LogBytes = 16 << 20,
        MaxExpiries = 100_000,
        ResumeWindow = TimeSpan.FromMinutes(2),
        ProgressInterval = TimeSpan.FromSeconds(15),
    });
}

/// <summary>Replaces the watch actor for one process. It runs the real <see cref="WatchHub"/> and <see cref="ChangeLog"/>.</summary>
internal sealed class SimWatches : IWatchPort
{
    private readonly SimNode _node;
    private readonly WatchShape _shape;
    private readonly WatchHub _hub;
    private long _tickAt = long.MaxValue;
    private bool _isSweepingLog;

    public SimWatches(SimNode node, WatchShape shape)
    {
        (_node, _shape) = (node, shape);
        var random = new Random(node.Simulation.Chance.Between(0, int.MaxValue - 1));
        _hub = new WatchHub(
            new WatchEnvironment(node.Id, shape.Settings, node.Time, random, node.IsReachable)
            {
                TimeoutMilliseconds = 250,
                PageKeys = shape.PageKeys,
                IsReachableFrom = (peer, member) => node.Simulation.NodeOf(peer) is { IsUp: true } observer && observer.IsReachable(member),
            },
            this);
        _hub.UseRing(node.Ring);
    }

    public ChangeLog Log { get; private set; } = null!;

    public bool HasHandedOver => _hub.HasHandedOver;

    /// <summary>The number of agreed reads that the hub has made.</summary>
    public int Reads { get; private set; }

    /// <summary>The number of requests that the hub has sent to change logs.</summary>
    public int Requests { get; private set; }

    private long Now => Monotonic.Milliseconds(_node.Time);

    public ChangeLog OpenLog(IStorageEngine engine)
    {
        var start = (ulong)_node.Incarnation + 1;
        var environment = new ChangeLogEnvironment(_node.Id, _shape.Settings, _node.Time, new ChangeStore([engine]), start, StoresHash: 1)
        {
            RunInBackground = work => _node.Later(_node.Simulation.Chance.Between(10, 2_000), () => Run(work)),
        };
        Log = new ChangeLog(environment, _node.Ring);
        _node.Later(10, () => UseRing(_node.Ring));
        return Log;
    }

    public void UseRing(Ring ring)
    {
        Log.UseRing(ring);
        Step(hub => hub.UseRing(ring));
        SweepLog();
    }

    /// <summary>Calls the hub as the actor does for one message.</summary>
    public void Step(Action<WatchHub> step)
    {
        step(_hub);
        _hub.Flush();
        if (_hub.DueAt >= _tickAt) return;
        var due = _tickAt = _hub.DueAt;
        _node.Later(Math.Max(1, due - Now) * 1_000, () => Step(_ => _tickAt = _tickAt == due ? long.MaxValue : _tickAt));
    }

    /// <summary>Passes a request to this node's log.</summary>
    public void Serve(ChangeRequest request, Action<ReplicaReply> respond)
    {
        if (request is ChangeImport import)
        {
            _node.Simulation.Checker.Cover("log handed over");
            if (_shape.Bug == WatchBug.InheritedLogDropped) request = import with { Rows = [] };
        }

        Log.Handle(request, reply => _node.Later(10, () => respond(Altered(request, reply))));
        SweepLog();
    }

    public void OnResponse(ulong number, IProtocolMessage response) => Step(hub => hub.OnResponse(number, response));

    void IWatchPort.Send(ReplicaId member, ulong number, ChangeRequest request, long deadline)
    {
        Requests++;
        if (member == _node.Id) _node.Later(10, () => Serve(request, reply => OnResponse(number, reply)));
        else _node.LaneTo(_node.Simulation.NodeOf(member)).Ask(SimAsker.Watch, number, request, deadline, long.MaxValue, new Sent());
    }

    void IWatchPort.Coordinate(ulong number, IProtocolMessage request, long deadline) => _node.Later(10, () =>
    {
        if (request is AgreedRead) Reads++;
        if (request is AgreedRead read && TryPlantedRead(read, Respond)) return;
        _node.Coordinate(request, deadline - Now, reply => Respond(request is ListCandidates { Index: not null } ? AlteredExpiries(reply) : reply));

        void Respond(ClientReply reply) => _node.Later(10, () => OnResponse(number, reply));
    });

    void IWatchPort.Route(ulong number, Get request)
    {
        _node.Simulation.Checker.Cover("watch read needed a round");
        _node.Later(10, () => Route(request, reply => _node.Later(10, () => OnResponse(number, reply))));
    }

    private async void Run(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception e)
        {
            _node.Simulation.Events.After(0, () => throw new SimulationFault($"The change log of {_node} failed: {e.Message}", e));
        }
    }

    private ReplicaReply Altered(ChangeRequest request, ReplicaReply reply)
    {
        if (request is not ChangeRead read || reply is not ChangePage page) return reply;
        if (!page.Changes.IsEmpty) _node.Simulation.Checker.Cover(read.Origin == _node.Id ? "log replayed" : "inherited log replayed");
        if (page.HasGap) _node.Simulation.Checker.Cover("gap in a log");
        return _shape.Bug switch
        {
            WatchBug.LostChangesIgnored => page with { HasGap = false },
            WatchBug.ReplayEndsEarly => page with { NextTime = 0, Through = read.Until },
            _ => page,
        };
    }

    private ClientReply AlteredExpiries(ClientReply reply)
    {
        if (reply is IndexNotReady) _node.Simulation.Checker.Cover("expiry index not ready");
        if (reply is not CandidatePage { Keys.Count: > 0 } page) return reply;
        _node.Simulation.Checker.Cover("expiry index read");
        return _shape.Bug == WatchBug.ExpiryEntrySkipped ? page with { Keys = [.. page.Keys.Skip(1)] } : page;
    }

    private void Route(Get request, Action<ClientReply> respond)
    {
        _node.Router.Accept(request, new SimCaller(new Call { Request = request }, respond), request.Timeout);
        _node.Sweep();
    }

    private bool TryPlantedRead(AgreedRead read, Action<ClientReply> respond)
    {
        if (_shape.Bug == WatchBug.ReadIsNotAgreed)
        {
            Route(new Get(read.Key), reply => respond(reply is RequestFailure ? reply : new AgreedState(reply as Found)));
            return true;
        }

        if (_shape.Bug != WatchBug.AcceptedValueShown || !_node.Ring.Conflicts.IsStrong(read.Key.Span) || read.Sources.IsEmpty
            || _node.Simulation.NodeOf(read.Sources[0]).Disk.RowOf(RowKey.Of(read.Key.Span)) is not { } row) return false;
        respond(new AgreedState(ListedRow.Of(_node.Coordinator, _node.Ring, read.Key, [row.Value], 0, omitsValues: false) as Found));
        return true;
    }

    private void SweepLog()
    {
        if (_isSweepingLog || !Log.NeedsSweep) return;
        _isSweepingLog = true;
        _node.Later(1_000_000, () =>
        {
            _isSweepingLog = false;
            Log.Sweep();
            SweepLog();
        });
    }
}
